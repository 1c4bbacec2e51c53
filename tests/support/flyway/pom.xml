<?xml version="1.0" encoding="UTF-8"?>
<!-- Flyway itself, as a Maven plugin, for the test that it and `leasectl migrate` take each other's work as their own.
     Nothing is built from this. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>leasehold.tests</groupId>
  <artifactId>flyway</artifactId>
  <version>1</version>
  <packaging>pom</packaging>
  <properties>
    <lease.schema>lease</lease.schema>
  </properties>
  <build>
    <plugins>
      <plugin>
        <groupId>org.flywaydb</groupId>
        <artifactId>flyway-maven-plugin</artifactId>
        <version>13.15.0</version>
        <configuration>
          <url>${lease.url}</url>
          <user>${lease.user}</user>
          <password>${lease.password}</password>
          <defaultSchema>${lease.schema}</defaultSchema>
          <locations>
            <location>filesystem:${lease.folder}</location>
          </locations>
        </configuration>
        <dependencies>
          <dependency>
            <groupId>org.flywaydb</groupId>
            <artifactId>flyway-core</artifactId>
            <version>13.15.0</version>
          </dependency>
          <dependency>
            <groupId>org.flywaydb</groupId>
            <artifactId>flyway-database-postgresql</artifactId>
            <version>13.15.0</version>
          </dependency>
          <dependency>
            <groupId>org.postgresql</groupId>
            <artifactId>postgresql</artifactId>
            <version>42.7.15</version>
          </dependency>
        </dependencies>
      </plugin>
    </plugins>
  </build>
</project>
