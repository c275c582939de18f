<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>assent</groupId>
    <artifactId>assent-parent</artifactId>
    <version>0.6.0</version>
  </parent>
  <artifactId>assent-jta</artifactId>
  <description>A Jakarta Transactions manager that keeps no local state</description>

  <dependencies>
    <dependency>
      <groupId>assent</groupId>
      <artifactId>assent-client</artifactId>
      <version>${project.version}</version>
    </dependency>
    <dependency>
      <groupId>jakarta.transaction</groupId>
      <artifactId>jakarta.transaction-api</artifactId>
      <version>2.0.1</version>
    </dependency>
  </dependencies>
</project>
