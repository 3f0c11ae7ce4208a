#!/usr/bin/env bash
# The beginning of the script that runs the manual's commands. It runs in its own namespaces, and DIR is its scratch directory.
# one_node, three_nodes and new_host prepare the host for a page. run, run_report and run_server each run one command of that page.
set -u
export HOME="$DIR" PATH="$DIR/bin:$PATH:/usr/sbin:/sbin"

# Files. The commands write to /etc, /run and /var, so the script gets its own copies of these.

cp -a /etc "$DIR/etc" 2>/dev/null
mount --bind "$DIR/etc" /etc || exit
mount -t tmpfs tmpfs /run || exit # This also hides the host's Docker socket.
mount -t tmpfs tmpfs /var/log || exit
mount -t tmpfs tmpfs /var/lib || exit
mkdir -p /etc/mqedge /etc/nginx/certs /etc/haproxy /etc/logrotate.d /var/log/nginx /var/log/mqedge /var/lib/mqedge
cp "$DIR/haproxy.cfg" /etc/haproxy/haproxy.cfg
cp "$DIR/cert.pem" /etc/haproxy/both.pem
cp "$DIR/nginx.conf" /etc/nginx/nginx.conf
cp "$DIR/nginx.conf" /etc/nginx/tcpstream.conf
cp "$DIR/cert.pem" /etc/nginx/certs/cert.pem
cp "$DIR/cert.pem" /etc/nginx/certs/key.pem
echo "10.0.0.1 mqtt.example.com" >> /etc/hosts
printf '%s emqx.example.internal\n' 10.0.0.{11..13} >> /etc/hosts # The DNS guide discovers the nodes by this name.
sed -i '/^mqedge:/d' /etc/group
echo "mqedge:x:0:" >> /etc/group # The package creates this group. Only group 0 exists in the user namespace.

printf '#!/bin/sh\nexec "$@"\n' > "$DIR/bin/sudo" # The commands run as root already.
chmod +x "$DIR/bin/sudo"

# Waiting. Each attempt starts programs, so the pauses are long.

await() {
  for _ in {1..300}; do
    "$@" && return
    sleep 0.2
  done
  echo "gave up waiting for: $*"
  return 1
}
alive() { mqedge health --live --admin "127.0.0.1:$1" >/dev/null 2>&1; }
connected() { mqedge connections 2>/dev/null | grep -q "$1"; }
at_most() { [ "$(pidof mqedge | wc -w)" -le "$1" ]; }
kill_all() { pidof "$2" | xargs -r kill "$1" 2>/dev/null; }
await_exit() { await at_most 0 || kill_all -KILL mqedge; }

# The nodes are named by their hosts, because those from DNS have no names.
await_fit_nodes() { for host in 10.0.0.{11..13}; do mqedge enable --host "$host" --wait --timeout 1m >/dev/null 2>&1; done; }

# The cluster. It has its own network namespace, so that an edge can listen on the ports that the nodes use.

ip link set lo up
ip netns add nodes || exit
ip link add edge type veth peer name nodes netns nodes || exit
ip address add 10.0.0.1/24 dev edge
ip link set edge up
ip -n nodes link set nodes up
for host in 10.0.0.{11..14}; do
  ip -n nodes address add "$host/24" dev nodes
done
ip netns exec nodes standin-cluster 10.0.0.{11..14} > "$DIR/cluster.log" 2>&1 &
await grep -qs ready "$DIR/cluster.log"

# The edge and its device.

stop() {
  kill_all -TERM mosquitto_sub
  kill_all -TERM mqedge
  await_exit
}

serve() {
  (mqedge run -c mqedge.yaml; true) >> run.log 2>&1 & # The subshell stays its parent, because a child of process 1 cannot be upgraded.
  await alive 9901
  if grep -q ":$device_port" mqedge.yaml && ! grep -q 'client_auth: require\|proxy_protocol:' mqedge.yaml; then
    await device_connected
  fi
}

# mosquitto_sub exits when it is refused, as happens if it reconnects while its only endpoint is drained. A device would try again.
device='' device_port=''
device_connected() {
  if ! kill -0 "$device" 2>/dev/null; then
    mosquitto_sub -i dev-7 -h localhost -p "$device_port" --cafile cert.pem -t none >/dev/null 2>&1 &
    device=$!
  fi
  connected dev-7
}

create_certificate() { # create_certificate CERT KEY
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 30 -subj /CN=localhost \
    -addext subjectAltName=DNS:localhost,DNS:mqtt.example.com,IP:127.0.0.1 -out "$1" -keyout "$2" 2>/dev/null
}

trust() { # trust CERT makes the host trust a certificate, like a public CA's.
  mkdir -p /etc/ssl/certs
  cp "$1" "/etc/ssl/certs/$(openssl x509 -noout -hash -in "$1").0"
}

# The sites. Each function takes the page and the file with the initial configuration.

local_node_gone() { ! pidof standin >/dev/null; }

clean_up() {
  stop
  kill_all -TERM standin
  await local_node_gone
  rm -rf /etc/mqedge/* /var/lib/mqedge/*
  cd "$(mktemp -d -p "$DIR")" || exit
  page=$1 config=$2
}

one_node() {
  clean_up "$@"
  device_port=8884
  standin > "$DIR/standin.log" 2>&1 &
  await curl -s --noproxy '*' -o /dev/null http://127.0.0.1:18083/status
  printf secret > token
  case "$page" in
  ../README.md | guides/docker.md | guides/hooks.md | guides/gossip.md) return ;; # These pages begin with an empty directory.
  esac
  create_certificate cert.pem key.pem
  cp "$config" mqedge.yaml
  serve
}

three_nodes() {
  clean_up "$@"
  device_port=8883
  cd /etc/mqedge || exit
  create_certificate cert.pem key.pem
  trust cert.pem
  echo secret > mqedge.password
  cp "$config" mqedge.yaml
  serve
}

new_host() {
  clean_up "$@"
  device_port=8883
  create_certificate fullchain.pem privkey.pem
  trust fullchain.pem
  cp "$config" /etc/mqedge/mqedge.yaml
}

# The commands. Each function takes the file with the command and the command's number.

run() {
  local command processes
  command=$(cat "$1")
  case "$page $command" in
  "../README.md mqedge init"* | "../README.md mqedge import"*) one_node "$page" "$config" ;; # Each example has its own directory.
  esac
  case "$command" in
  *dev-7*) await device_connected ;;
  *rolling-restart* | *--unless-last*) await_fit_nodes ;;
  esac
  processes=$(pidof mqedge | wc -w)
  timeout 120 bash -eo pipefail "$1" > "$DIR/output-$2" 2>&1 < /dev/null
  echo "$2 $?" >> "$DIR/results"
  case "$command" in
  *"mqedge upgrade"*) await at_most "$processes" ;; # The old process drains.
  esac
}

run_report() { run "$@"; }

run_server() {
  local command job
  command=$(cat "$1")
  case "$command" in *"mqedge run"*) stop ;; esac
  [ -f mqedge.yaml ] || cp "$config" mqedge.yaml
  bash -eo pipefail "$1" > "$DIR/output-$2" 2>&1 < /dev/null &
  job=$!
  case "$command" in
  *"run agent.yaml"*) await alive 9902 ;;
  *"mqedge run"*) await alive 9901 ;;
  *" &") await connected mqtts ;; # The command has put itself in the background, so its job has ended.
  *) await connected mqtts && kill -0 "$job" ;;
  esac
  echo "$2 $?" >> "$DIR/results"
}

# run_service stands for `systemctl enable --now mqedge`. The unit itself has its own tests, with systemd.
run_service() {
  stop
  (STATE_DIRECTORY=/var/lib/mqedge mqedge run -c /etc/mqedge/mqedge.yaml; true) > "$DIR/output-$2" 2>&1 &
  await mqedge health -c /etc/mqedge/mqedge.yaml >/dev/null 2>&1
  echo "$2 $?" >> "$DIR/results"
}
