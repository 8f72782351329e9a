# shellcheck shell=bash
# Installs the tools for the Java and Node.js clients, and builds both. Source it in the repository root, after scripts/deps.sh.

# A JDK or a Node.js that is not Debian's will do.
etalon_java_and_node_install() {
  local packages=()
  command -v javac >/dev/null || packages+=(default-jdk-headless)
  command -v mvn >/dev/null || packages+=(maven)
  command -v npm >/dev/null || packages+=(nodejs npm)
  etalon_install "${packages[@]}"
}

# Maven runs only for seconds, so its JVM is tuned for a short start.
export MAVEN_OPTS=${MAVEN_OPTS:--XX:TieredStopAtLevel=1 -XX:+UseSerialGC}

etalon_java_and_node_build() {
  etalon_java_and_node_install && mvn -B -q -f clients/java -Dstrict test-compile dependency:build-classpath &&
    (cd clients/node && npm ci --no-audit --no-fund --loglevel error)
}
