<?xml version="1.0" encoding="UTF-8"?>
<!-- AWS's wrapper around JDBC drivers. Tests use it without plugins, on a local database. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>leasehold.tests</groupId>
  <artifactId>aws-wrapper</artifactId>
  <version>1</version>
  <packaging>pom</packaging>
  <dependencies>
    <dependency>
      <groupId>software.amazon.jdbc</groupId>
      <artifactId>aws-advanced-jdbc-wrapper</artifactId>
      <version>4.4.0</version>
    </dependency>
  </dependencies>
</project>
