//! The text that `klamm dev` prints when it is ready.

use std::path::{Path, PathBuf};

const NAME_IT: &str = "             Commands with -b use it if you name it with --registry.\n";

/// The services of all nodes, from node 1 on.
pub struct Urls {
    pub consoles: Vec<String>,
    pub registries: Vec<String>,
    pub rest_apis: Vec<String>,
}

impl Urls {
    /// A line for each kind of service that the nodes have, with these additions.
    fn lines(&self, of_console: &str, of_registry: &str) -> String {
        let console = format!("  console    {}{of_console}\n", self.consoles.join(" "));
        let schemas = format!("  schemas    Schema Registry on {}\n{of_registry}", self.registries.join(","));
        let rest = format!("  http       records and queues on {}\n", self.rest_apis.join(" "));
        let lines = [(&self.consoles, console), (&self.registries, schemas), (&self.rest_apis, rest)];
        lines.into_iter().filter(|(urls, _)| !urls.is_empty()).map(|(_, line)| line).collect()
    }
}

/// Address and directories of a node.
pub struct Banner<'a> {
    /// The command that runs this program.
    pub program: &'a str,
    pub host: &'a str,
    pub port: u16,
    pub urls: &'a Urls,
    pub dirs: &'a [PathBuf],
    pub ephemeral: bool,
}

impl Banner<'_> {
    /// The text, with its last newline.
    pub fn text(&self) -> String {
        let program = self.program;
        let address = format!("{}:{}", self.host, self.port);
        let dirs: Vec<_> = self.dirs.iter().map(|dir| dir.to_string_lossy()).collect();
        let dirs = dirs.join(", ");
        let kept = if self.ephemeral { "deleted when the node stops" } else { "kept" };
        format!(
            "
  Klamm {version} is running: Kafka on {address}

  data       {dirs} ({kept})
{services}
  create     {program} topic create greetings{target}
  write      {program} record produce greetings hello{target}
  read       {program} record consume greetings{target}
  as Kafka   {program} kafka-topics --bootstrap-server {address} --describe

  stop       Ctrl-C
  configure  {program} serve --format server.properties
  help       {program} help

",
            version = env!("CARGO_PKG_VERSION"),
            services = self.urls.lines("", NAME_IT),
            target = format!(" -b {address}"),
        )
    }
}

/// Addresses and directory of a cluster on this machine.
pub struct ClusterBanner<'a> {
    /// The command that runs this program.
    pub program: &'a str,
    /// The port of each node from node 1 on, and whether the node is a controller too.
    pub nodes: &'a [(u16, bool)],
    pub urls: &'a Urls,
    pub dir: &'a Path,
    pub ephemeral: bool,
}

impl ClusterBanner<'_> {
    /// The text, with its last newline.
    pub fn text(&self) -> String {
        let ClusterBanner { program, nodes, urls, dir, ephemeral } = self;
        let node = |(id, (port, is_controller)): (usize, &(u16, bool))| {
            let roles = if *is_controller { "broker and controller" } else { "broker" };
            format!("  node {id}     localhost:{port}, {roles}\n")
        };
        let addresses: Vec<_> = nodes.iter().map(|(port, _)| format!("localhost:{port}")).collect();
        format!(
            "
  Klamm {version} is running {count} nodes: Kafka on {addresses}

{nodes}{services}  data       {dir} ({kept})
             node N: data in N/, settings in N.properties, log in N.log
  create     {program} topic create greetings -b {addresses}
  write      {program} record produce greetings hello -b {addresses}
  read       {program} record consume greetings -b {addresses}
  as Kafka   {program} kafka-topics --describe --bootstrap-server {addresses}
  stop       Ctrl-C

",
            version = env!("CARGO_PKG_VERSION"),
            services = urls.lines("", NAME_IT),
            count = nodes.len(),
            addresses = addresses.join(","),
            nodes = (1..).zip(*nodes).map(node).collect::<String>(),
            dir = dir.display(),
            kept = if *ephemeral { "deleted when the nodes stop" } else { "kept" },
        )
    }
}

/// Addresses and files of `klamm dev --secure`. The text has no password, since the log is on the same stream.
pub struct SecureBanner<'a> {
    /// The command that runs this program.
    pub program: &'a str,
    /// The address of each node from node 1 on.
    pub addresses: &'a [String],
    pub urls: &'a Urls,
    pub dir: &'a Path,
    pub ephemeral: bool,
}

impl SecureBanner<'_> {
    /// The text, with its last newline.
    pub fn text(&self) -> String {
        let SecureBanner { program, addresses, urls, dir, ephemeral } = self;
        let file = |name: &str| quoted(&dir.join(name).to_string_lossy());
        let all = addresses.join(",");
        let first = addresses.first().map_or("", String::as_str);
        let client = file("client.properties");
        format!(
            "
  Klamm {version} is running with TLS, SCRAM and ACLs: Kafka on {all}

  data       {dir} ({kept})
  clients    {client}  (Klamm's and Kafka's tools, Java)
             {librdkafka}  (librdkafka, kcat -F)
             These log in as the super user admin. app.properties and app.librdkafka log in as app,
             which has no rights until you allow it something.
{services}
  log in     {program} profile create secure --use -b {first}{registry} \\
               --command-config {client}
  create     {program} topic create greetings
  write      {program} record produce greetings hello
  read       {program} record consume greetings
  allow      {program} acl create --principal app --preset consumer --topic greetings --group '*'
  stop       Ctrl-C

",
            version = env!("CARGO_PKG_VERSION"),
            dir = dir.display(),
            kept = if *ephemeral { "deleted at the end" } else { "kept" },
            services = urls.lines(
                "  (log in as admin, with the password in client.librdkafka)",
                "             It has the same users and passwords. All certificates are signed by ca.pem.\n",
            ),
            registry = urls.registries.first().map(|url| format!(" --registry {url}")).unwrap_or_default(),
            librdkafka = file("client.librdkafka"),
        )
    }
}

/// A path as one word of a shell.
fn quoted(path: &str) -> String {
    match path.chars().all(|letter| letter.is_alphanumeric() || "/._-".contains(letter)) {
        true => path.to_owned(),
        false => format!("'{}'", path.replace('\'', "'\\''")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn urls() -> Urls {
        Urls {
            consoles: vec!["http://localhost:8080".into()],
            registries: vec!["http://localhost:8081".into()],
            rest_apis: vec!["http://localhost:8082".into()],
        }
    }

    #[test]
    fn the_text_fits_on_one_screen_and_its_commands_can_be_copied() {
        let dirs = [PathBuf::from("/home/me/.local/share/klamm")];
        let text = Banner {
            program: "klamm",
            host: "localhost",
            port: 9092,
            urls: &urls(),
            dirs: &dirs,
            ephemeral: false,
        }
        .text();
        assert!(text.lines().count() <= 24);
        assert!(text.lines().all(|line| line.chars().count() <= 110));
        assert!(text.contains("klamm record consume greetings -b localhost:9092"));
        assert!(text.contains("\n  console    http://localhost:8080\n"));
        assert!(text.contains("/home/me/.local/share/klamm (kept)"));
    }

    #[test]
    fn the_secure_text_fits_on_one_screen_and_quotes_its_files() {
        let addresses = ["localhost:9092".to_owned()];
        let text = |dir| {
            SecureBanner {
                program: "klamm",
                addresses: &addresses,
                urls: &urls(),
                dir: Path::new(dir),
                ephemeral: false,
            }
            .text()
        };
        let usual = text("/home/me/.local/share/klamm-secure");
        assert!(usual.lines().count() <= 24 && usual.lines().all(|line| line.len() <= 110), "{usual}");
        assert!(text("/my data's").contains(r"--command-config '/my data'\''s/client.properties'"));
    }

    #[test]
    fn the_text_of_a_cluster_fits_on_one_screen() {
        let dir = Path::new("/home/me/.local/share/klamm-cluster");
        let text = |controllers: u16, count: u16| {
            let nodes: Vec<_> = (0..count).map(|node| (9092 + node, node < controllers)).collect();
            ClusterBanner { program: "klamm", nodes: &nodes, urls: &urls(), dir, ephemeral: false }.text()
        };
        let three = text(3, 3);
        assert!(three.lines().all(|line| line.chars().count() <= 110));
        let addresses = "localhost:9092,localhost:9093,localhost:9094\n";
        assert_eq!(three.matches(addresses).count(), 5, "the headline and four commands");
        assert_eq!(three.matches(", broker and controller\n").count(), 3);
        assert!(text(1, 2).contains("node 2     localhost:9093, broker\n"));
        // The most nodes that there may be.
        assert!(text(3, 9).lines().count() <= 24);
    }
}
