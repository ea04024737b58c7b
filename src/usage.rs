//! The texts of `klamm --help` and of the help of its own commands.

use klamm_cli::OtherCommand;

use crate::names::SERVER_START;

/// Maximum length of a line.
const WIDTH: usize = 110;
/// Column of the descriptions.
const INDENT: usize = 35;

/// Subject of a help text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Topic {
    Everything,
    Dev,
    Serve,
    Registry,
    PrepareForKafka,
    InstallLinks,
}

const DEV: &str = "\
dev
  --dir DIR                        data directory (default: ~/.local/share/klamm)
  --port PORT                      port for clients (default: 9092); 0 chooses a free port
  --console-port PORT              port of the web console (default: 8080, or a free port if that is taken
                                   or --port is 0); off starts none. Further nodes use free ports
  --registry-port PORT             port of the Schema Registry (default: 8081, or a free port if that is taken
                                   or --port is 0); off starts none
  --nodes N                        number of nodes, on consecutive ports (default: 1); several nodes have
                                   their data in ~/.local/share/klamm-cluster
  --secure                         use TLS, SCRAM and ACLs: create an authority, passwords and files for
                                   clients in the data directory, whose default name then ends in -secure
  --ephemeral                      delete the data when the node stops
  --override NAME=VALUE            setting as in server.properties; may be repeated
";

const SERVE: &str = "\
serve
  --check                          do not start, but list what Klamm refuses, ignores or does not support in the settings
                                   and the data directories, also while Kafka is running on them. Exit status: 0 ready,
                                   1 cannot read something, 2 the node would not start, 3 it would start, but something
                                   would no longer work
  --format                         format the log directories for a new cluster, unless they are formatted
  --override NAME=VALUE            setting that overrides the file; may be repeated
  KAFKA_NODE_ID=1 ...              settings as environment variables, as in Kafka's container image: capitals,
                                   and _ for dots. Without FILE and variables, the node serves clients on
                                   this machine
  CLUSTER_ID=ID                    format the log directories for this cluster before the first start; with
                                   FILE, they are otherwise not formatted
";

const REGISTRY: &str = "\
klamm schema-registry [FILE] [OPTIONS]: start a Schema Registry for any Kafka cluster

  FILE                             Confluent's schema-registry.properties; kafkastore.bootstrap.servers is required
  --override NAME=VALUE            setting that overrides the file; may be repeated
  SCHEMA_REGISTRY_HOST_NAME=a ...  settings as environment variables: capitals, and _ for dots

The same command has the name schema-registry-start. Ctrl-C or SIGTERM stops it.
";

const PREPARE_FOR_KAFKA: &str = "\
klamm prepare-for-kafka [FILE] [OPTIONS]: make the log directories of a crashed node readable for Kafka

Topics with klamm.durability=commit use a write-ahead log, and Kafka refuses a log directory that still has one.
This command writes its records to the partitions and removes it. It also removes the partition.metadata files that
a power failure has left empty. It is not needed after a clean stop, or before Klamm starts. The node must not be
running.

  FILE                             the node's server.properties; KAFKA_* variables apply as for klamm serve
  --override NAME=VALUE            setting that overrides the file; may be repeated
";

const STOPPING: &str = "Ctrl-C or SIGTERM stops a node; a second signal kills it.\n";

const INSTALL_LINKS: &str = "\
klamm install-links DIR: create links with the names of Kafka's scripts

Creates a directory with the layout of Kafka's archive: DIR/bin with links to this program under the names of
Kafka's scripts (kafka-topics.sh ...), DIR/config with sample properties files, and an empty DIR/libs.
";

/// The whole text, with its last newline.
pub fn text(topic: Topic) -> String {
    match topic {
        Topic::Everything => format!("{}\n{DEV}\n{SERVE}\n{STOPPING}", commands()),
        Topic::Dev => format!(
            "klamm dev [OPTIONS]: start one node or a cluster for development\n\n{}\n{STOPPING}",
            below(DEV)
        ),
        Topic::Serve => {
            format!(
                "klamm serve [FILE] [OPTIONS]: start a node with a properties file and environment \
                 variables\n\n{}\n{STOPPING}",
                below(SERVE)
            )
        }
        Topic::Registry => REGISTRY.to_owned(),
        Topic::PrepareForKafka => PREPARE_FOR_KAFKA.to_owned(),
        Topic::InstallLinks => INSTALL_LINKS.to_owned(),
    }
}

/// The commands that `klamm_cli` does not parse.
pub fn other_commands() -> Vec<OtherCommand> {
    let own = [
        ("dev", Topic::Dev),
        ("serve", Topic::Serve),
        ("schema-registry", Topic::Registry),
        ("prepare-for-kafka", Topic::PrepareForKafka),
        ("install-links", Topic::InstallLinks),
    ];
    let own = own.map(|(name, topic)| OtherCommand { name, help: Some(text(topic)) });
    let tools = klamm_tools::names().chain([SERVER_START]).map(|name| OtherCommand { name, help: None });
    own.into_iter().chain(tools).collect()
}

/// A section without its heading.
fn below(part: &str) -> &str {
    part.split_once('\n').map_or(part, |(_, lines)| lines)
}

fn commands() -> String {
    format!(
        "\
klamm {version}: Apache Kafka in one binary

  klamm                            same as klamm dev
  klamm dev [OPTIONS]              start a node for development on localhost; needs no configuration
  klamm serve [FILE] [OPTIONS]     start a node with Kafka's server.properties and KAFKA_* variables
  klamm schema-registry [FILE]     start a Schema Registry without a broker
  klamm prepare-for-kafka [FILE]   make the log directories of a crashed node readable for Kafka

{nouns}
  klamm kafka-... [ARGUMENTS]      run one of Kafka's tools, also through links with these names (or .sh):
{tools}
  klamm kafka-run-class CLASS ...  run the tool with this Java class
  klamm install-links DIR          create these links in DIR/bin, and sample properties files in DIR/config
  klamm help COMMAND               print the help of a command
  klamm --version
",
        version = env!("CARGO_PKG_VERSION"),
        nouns = nouns(),
        tools = tools(),
    )
}

/// A line for `klamm topic` and each of the like.
fn nouns() -> String {
    let line = |(noun, summary): (String, String)| {
        let (first, rest) = summary.split_at_checked(1).unwrap_or_default();
        format!("{:INDENT$}{}{rest}\n", format!("  klamm {noun} ..."), first.to_lowercase())
    };
    klamm_cli::nouns().into_iter().map(line).collect()
}

/// The names of all tools, in lines of the second column.
fn tools() -> String {
    let mut lines = vec![String::new()];
    let names: Vec<&str> = klamm_tools::names().chain([SERVER_START]).collect();
    for (at, name) in names.iter().enumerate() {
        let word = if at + 1 < names.len() { format!("{name}, ") } else { (*name).to_owned() };
        match lines.last_mut() {
            Some(line) if INDENT + line.len() + word.len() <= WIDTH => line.push_str(&word),
            _ => lines.push(word),
        }
    }
    let lines: Vec<String> = lines.iter().map(|line| format!("{:INDENT$}{}", "", line.trim_end())).collect();
    lines.join("\n")
}
