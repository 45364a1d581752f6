#!/bin/bash
# Starts a node with the settings that differ between the pods of a StatefulSet.
set -eu

# The node would rejoin the ISRs through its own connections, and the next node would stop, before anyone could reach this one.
# A restarted container keeps the address and /tmp.
if [[ ! -e /tmp/started ]]; then
  echo "Waiting $START_DELAY s, until DNS caches have the address of this pod."
  trap 'exit 143' TERM
  sleep "$START_DELAY" & wait
  touch /tmp/started
fi

host=$POD.$POD_DOMAIN roles='' listeners='' advertised=''
listen() { # NAME PORT [ADVERTISED-ADDRESS]
  listeners+=",$1://:$2" advertised+=",$1://${3:-$host:$2}"
}

if [[ $IS_BROKER == true ]]; then
  roles+=,broker
  listen CLIENT 9092
  listen INTERNAL 9094
fi
if [[ -v EXTERNAL_HOST ]]; then
  port=9095
  [[ ! -v NODE_PORT_OFFSET ]] || ((port = NODE_PORT_OFFSET + NODE_ID))
  listen EXTERNAL 9095 "${EXTERNAL_HOST//'{id}'/$NODE_ID}:$port"
fi
if ((NODE_ID < CONTROLLERS)); then
  roles+=,controller
  listen CONTROLLER 9093
else
  set -- --config controller.quorum.auto.join.enable=false
fi
set -- /etc/barnabas/server.properties --config "node.id=$NODE_ID" --config "process.roles=${roles#,}" \
  --config "listeners=${listeners#,}" --config "advertised.listeners=${advertised#,}" ${ZONE:+--config "broker.rack=$ZONE"} "$@"

if [[ -v TIER_RESTORE ]]; then
  # A restore needs a first user. The next installation replaces this password.
  echo "exec barnabas tier restore ${*@Q} --user admin --password-file /etc/barnabas/password" '"$@"' >/tmp/restore
  echo "tiering.restore is set, so no node starts. Run 'bash /tmp/restore' in the first pod."
  trap 'kill $!; exit 143' TERM
  sleep infinity & wait
  exit 1
fi
exec barnabas start "$@"
