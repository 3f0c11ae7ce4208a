edge: {enabled: false}
agent: {enabled: true, adminPort: 9912}
gossip: {secret: mqedge-gossip, join: ["edge.example.com:7946"]}
