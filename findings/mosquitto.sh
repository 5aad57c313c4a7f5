# A workload and a check for `faultline crash`: `sh mosquitto.sh set-up|run|check DIR`. It needs mosquitto and mosquitto-clients.
# The set-up stores a retained message. The workload only starts and stops the broker, which saves its database when it stops.
set -e
cat >"$TMPDIR/broker.conf" <<END
user $(id -un)
persistence true
persistence_location $2/
END
mosquitto -c "$TMPDIR/broker.conf" >&2 &
broker=$!
until mosquitto_pub -t ready -n 2>/dev/null; do
  kill -0 $broker
  sleep 0.05
done
case $1 in
  set-up) mosquitto_pub -t note -m kept -q 1 --retain ;;
  check) [ "$(mosquitto_sub -t note -C 1 -W 2)" = kept ] || { echo 'error: the retained message is lost' >&2; exit 1; } ;;
esac
kill $broker
wait $broker
