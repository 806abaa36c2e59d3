#!/usr/bin/env bash
# Apache Derby's network server: user weir with password made-up-word. `derby.sh ij` runs its SQL shell.
. "$(dirname "$0")/server.sh"

install() { jars org.apache.derby:derby{net,client,tools}:10.14.2.0; }
launch() {
    background java -Xmx256m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -cp "$jars/*" -Dderby.connection.requireAuthentication=true \
        -Dderby.user.weir=made-up-word org.apache.derby.drda.NetworkServerControl start -h 127.0.0.1 -p "$port" -noSecurityManager
}
ready() { listening "$port"; }
if [ "$*" = ij ]; then
    name=derby
    install
    exec java -XX:TieredStopAtLevel=1 -Dderby.stream.error.file=/dev/null -cp "$jars/*" org.apache.derby.tools.ij
fi
serve "$@"
