<?xml version="1.0" encoding="UTF-8"?>
<!-- The Spring Batch of Spring Boot 4.0, which drops a chunk that is marked for rollback. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>leasehold.tests</groupId>
  <artifactId>spring-batch-6.0</artifactId>
  <version>1</version>
  <packaging>pom</packaging>
  <dependencies>
    <dependency>
      <groupId>org.springframework.batch</groupId>
      <artifactId>spring-batch-core</artifactId>
      <version>6.0.4</version>
    </dependency>
  </dependencies>
</project>
