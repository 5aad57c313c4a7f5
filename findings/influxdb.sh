#!/bin/sh
# InfluxDB 1.6.7 without Faultline: after the unsynced header of a series segment is lost, the start hangs.
cd "$(mktemp -d)" || exit
export INFLUXDB_REPORTING_DISABLED=true INFLUXDB_HTTP_BIND_ADDRESS=127.0.0.1:8086
export INFLUXDB_DATA_DIR="$PWD/data" INFLUXDB_DATA_WAL_DIR="$PWD/wal" INFLUXDB_META_DIR="$PWD/meta"
influxd -config /dev/null 2>first.log &
until curl -sf 127.0.0.1:8086/ping; do sleep 0.2; done
curl -s 127.0.0.1:8086/query -d 'q=create database d'
curl -s '127.0.0.1:8086/write?db=d' -d 'm v=1'
kill -9 $!
wait
dd if=/dev/zero of=data/d/_series/00/0000 bs=5 count=1 conv=notrunc status=none
influxd -config /dev/null 2>second.log &
sleep 10
curl -sf 127.0.0.1:8086/ping || tail -1 second.log
kill -9 $!
