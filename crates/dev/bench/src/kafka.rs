//! Apache Kafka as a server of the benchmark, with the heap and garbage collector of its start script.

use std::path::Path;
use std::process::Command;

const OPTIONS: [&str; 7] = [
    "-Xmx1G",
    "-Xms1G",
    "-server",
    "-XX:+UseG1GC",
    "-XX:MaxGCPauseMillis=20",
    "-XX:InitiatingHeapOccupancyPercent=35",
    "-XX:+ExplicitGCInvokesConcurrent",
];

/// The command that starts a node with the settings in `properties`.
pub fn command(jars: &Path, dir: &Path, properties: &Path) -> Command {
    let mut serve = java(jars, dir, &OPTIONS);
    serve.arg("kafka.Kafka").arg(properties);
    serve
}

/// A command-line tool.
pub fn tool(jars: &Path, dir: &Path, class: &str) -> Command {
    let mut tool = java(jars, dir, &["-XX:TieredStopAtLevel=1"]);
    tool.arg(class);
    tool
}

/// The producer and the consumer of `JavaClient.java`.
pub fn client(jars: &Path, dir: &Path) -> Command {
    let mut client = java(jars, dir, &[]);
    client.arg(concat!(env!("CARGO_MANIFEST_DIR"), "/JavaClient.java"));
    client
}

fn java(jars: &Path, dir: &Path, options: &[&str]) -> Command {
    let mut java = Command::new("java");
    let logging = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../interop/lib/kafka-broker/log4j2.xml");
    java.args(options).arg(format!("-Dlog4j2.configurationFile={logging}"));
    java.arg(format!("-Dbroker.log={}", dir.join("broker.log").display()));
    java.arg("-cp").arg(jars.join("*"));
    java
}
