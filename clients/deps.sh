# shellcheck shell=bash
# Installs the tools for the Java and Node.js clients, and builds both. Source it in the repository root, after scripts/deps.sh.

# Debian's versions are too old. Tries every tool, so that all missing ones are named at once.
etalon_java_and_node_install() {
  local status=0
  etalon_conda_tool 25 javac openjdk || status=1
  etalon_conda_tool 3.10 mvn maven || status=1
  etalon_conda_tool 26 node nodejs || status=1
  return "$status"
}

# Maven runs only for seconds, so its JVM is tuned for a short start.
export MAVEN_OPTS=${MAVEN_OPTS:--XX:TieredStopAtLevel=1 -XX:+UseSerialGC}

etalon_java_and_node_build() {
  etalon_java_and_node_install && mvn -B -q -f clients/java -Dstrict test-compile dependency:build-classpath &&
    (cd clients/node && npm ci --no-audit --no-fund --loglevel error)
}
