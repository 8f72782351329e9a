<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>example</groupId>
  <artifactId>bank</artifactId>
  <version>1</version>
  <dependencies>
    <dependency>
      <groupId>dev.etalon</groupId>
      <artifactId>etalon-client</artifactId>
      <version>0.4.0</version>
    </dependency>
  </dependencies>
  <properties>
    <maven.compiler.release>25</maven.compiler.release>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
  </properties>
  <build>
    <sourceDirectory>.</sourceDirectory>
  </build>
</project>
