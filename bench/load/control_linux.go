package load

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/mqedge/mqedge/bench/overload"
)

// Request is a request to a generator in another process. Exactly one field is set.
type Request struct {
	Connect *Options       `json:"connect,omitempty"`
	Run     *RunOptions    `json:"run,omitempty"`
	Bulk    *BulkOptions   `json:"bulk,omitempty"`
	Setup   *SetupOptions  `json:"setup,omitempty"`
	Wake    *WakeOptions   `json:"wake,omitempty"`
	Storm   *StormOptions  `json:"storm,omitempty"`
	Soak    *SoakOptions   `json:"soak,omitempty"`
	Dial    *CallerOptions `json:"dial,omitempty"`
	Calls   *CallOptions   `json:"calls,omitempty"`
	Ping    bool           `json:"ping,omitempty"`
	Again   bool           `json:"again,omitempty"`
	Close   bool           `json:"close,omitempty"` // closes the connected clients

	Overload  *overload.Options `json:"overload,omitempty"`
	Saturate  *SaturateOptions  `json:"saturate,omitempty"`
	Broadcast int               `json:"broadcast,omitempty"` // size of the payload
	HTTP      time.Duration     `json:"http,omitempty"`      // for how long requests are sent

	Fleet    *FleetOptions `json:"fleet,omitempty"`
	RunFleet time.Duration `json:"run_fleet,omitempty"`
}

// Reply is the answer to a Request.
type Reply struct {
	Outcome  *Outcome         `json:"outcome,omitempty"` // to Connect, Fleet, Bulk, Ping, Broadcast, Dial and Again
	Result   *RunResult       `json:"result,omitempty"`  // to Run
	Setup    *SetupResult     `json:"setup,omitempty"`
	Wake     *WakeResult      `json:"wake,omitempty"`
	Storm    *StormResult     `json:"storm,omitempty"`
	Soak     *SoakResult      `json:"soak,omitempty"`
	Calls    *CallResult      `json:"calls,omitempty"`
	HTTP     *RequestResult   `json:"http,omitempty"`
	Saturate *SaturateResult  `json:"saturate,omitempty"`
	Overload *overload.Result `json:"overload,omitempty"`
	Fleet    *FleetResult     `json:"fleet,omitempty"` // to RunFleet
	Error    string           `json:"error,omitempty"`
}

// Serve answers requests in JSON until in ends. Then it closes the connections.
func Serve(ctx context.Context, in io.Reader, out io.Writer) error {
	state := state{clients: new(Clients), callers: new(Callers), fleet: new(Fleet)}
	defer func() {
		state.clients.Close()
		state.callers.Close()
		state.fleet.Close()
	}()
	requests, replies := json.NewDecoder(in), json.NewEncoder(out)
	for {
		var request Request
		err := requests.Decode(&request)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("load: request: %w", err)
		}
		reply, err := state.answer(ctx, request)
		if err != nil {
			reply = Reply{Error: err.Error()}
		}
		if err := replies.Encode(reply); err != nil {
			return fmt.Errorf("load: reply: %w", err)
		}
	}
}

// state is kept between requests.
type state struct {
	clients *Clients
	callers *Callers
	fleet   *Fleet
	setups  Setups
	sleeper Sleeper
}

func (s *state) answer(ctx context.Context, r Request) (Reply, error) {
	switch {
	case r.Connect != nil:
		connected, outcome, err := Connect(ctx, *r.Connect)
		if err != nil {
			return Reply{}, err
		}
		s.clients.Close()
		s.clients = connected
		return Reply{Outcome: &outcome}, nil
	case r.Run != nil:
		result, err := s.clients.Run(*r.Run)
		return Reply{Result: &result}, err
	case r.Saturate != nil:
		result, err := s.clients.Saturate(*r.Saturate)
		return Reply{Saturate: &result}, err
	case r.Bulk != nil:
		outcome := s.clients.Bulk(*r.Bulk)
		return Reply{Outcome: &outcome}, nil
	case r.Setup != nil:
		result, err := s.setups.Run(ctx, *r.Setup)
		return Reply{Setup: &result}, err
	case r.Wake != nil:
		result, err := s.sleeper.Wake(ctx, *r.Wake)
		return Reply{Wake: &result}, err
	case r.Storm != nil:
		connected, result, err := Storm(ctx, *r.Storm)
		if err != nil {
			return Reply{}, err
		}
		s.clients.Close()
		s.clients = connected
		return Reply{Storm: &result}, nil
	case r.Soak != nil:
		result, err := Soak(ctx, *r.Soak)
		return Reply{Soak: &result}, err
	case r.Fleet != nil:
		fleet, outcome, err := ConnectFleet(ctx, *r.Fleet)
		if err != nil {
			return Reply{}, err
		}
		s.fleet.Close()
		s.fleet = fleet
		return Reply{Outcome: &outcome}, nil
	case r.RunFleet > 0:
		result, err := s.fleet.Run(ctx, r.RunFleet)
		return Reply{Fleet: &result}, err
	case r.Dial != nil:
		dialed, outcome, err := Dial(ctx, *r.Dial)
		if err != nil {
			return Reply{}, err
		}
		s.callers.Close()
		s.callers = dialed
		return Reply{Outcome: &outcome}, nil
	case r.Calls != nil:
		result, err := s.callers.Run(*r.Calls)
		return Reply{Calls: &result}, err
	case r.Overload != nil:
		result, err := overload.Run(ctx, *r.Overload)
		return Reply{Overload: &result}, err
	case r.Again:
		outcome := s.callers.Again()
		return Reply{Outcome: &outcome}, nil
	case r.Broadcast > 0:
		outcome, err := s.clients.Broadcast(r.Broadcast)
		return Reply{Outcome: &outcome}, err
	case r.HTTP > 0:
		result := s.clients.Request(r.HTTP)
		return Reply{HTTP: &result}, nil
	case r.Close:
		s.clients.Close()
		s.clients = new(Clients)
		return Reply{}, nil
	case r.Ping:
		outcome := s.clients.Ping()
		return Reply{Outcome: &outcome}, nil
	default:
		return Reply{}, errors.New("load: an empty request")
	}
}
