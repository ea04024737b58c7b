//! A cluster, and a user who runs commands against it.

use std::io::Write;
use std::ops::Deref;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use serde_json::Value;
use tempfile::TempDir;

use crate::process::{Node, PATIENCE, dev_in, klamm};

/// `klamm dev` on free ports. Its own methods are those of a [`Shell`] with all rights;
/// `console::harness` adds those for HTTP.
pub struct Dev {
    pub node: Node,
    /// `localhost:PORT` of one broker.
    pub address: String,
    /// The addresses of all brokers, separated by commas.
    pub bootstrap: String,
    /// The URL of each node's console.
    pub consoles: Vec<String>,
    shell: Shell,
    dir: TempDir,
}

impl Dev {
    pub fn start() -> Dev {
        Dev::with("")
    }

    /// With options such as `--nodes 3`, `--secure` or `--override NAME=VALUE`.
    pub fn with(options: &str) -> Dev {
        Dev::in_dir(TempDir::new().unwrap(), options)
    }

    /// Like [`Dev::with`], for options that may contain spaces and quotes.
    pub fn with_arguments(arguments: &[&str]) -> Dev {
        Dev::launch(TempDir::new().unwrap(), arguments)
    }

    /// Kills the cluster, and keeps its data.
    pub fn into_dir(self) -> TempDir {
        self.dir
    }

    pub fn in_dir(dir: TempDir, options: &str) -> Dev {
        Dev::launch(dir, &words(options))
    }

    fn launch(dir: TempDir, arguments: &[&str]) -> Dev {
        let options = arguments.join(" ");
        let mut node = Node::start(dev_in(dir.path()).args(arguments));
        let bootstrap = node.first_line_with("Kafka on ").rsplit(' ').next().unwrap().to_owned();
        let mut consoles = Vec::new();
        if !options.contains("--console-port off") {
            let line = node.first_line_with("  console    ");
            consoles.extend(line.split(' ').filter(|word| word.starts_with("http")).map(str::to_owned));
        }
        let address = format!("localhost:{}", node.port);
        let mut shell = Shell::new().with_flags(["-b", &address]);
        if !options.contains("--registry-port off") {
            shell = shell.with_flags(["--registry", &node.registry_url()]);
        }
        if options.contains("--secure") {
            shell = shell
                .with_flags(["--command-config", dir.path().join("client.properties").to_str().unwrap()]);
        }
        Dev { node, address, bootstrap, consoles, shell, dir }
    }

    /// The data directory, with the files of `--secure`.
    pub fn dir(&self) -> &Path {
        self.dir.path()
    }

    /// The user `app` of `--secure`, initially without permissions.
    pub fn app(&self) -> Shell {
        let file = self.dir().join("app.properties");
        Shell::new().with_flags(["-b", &self.address, "--command-config", file.to_str().unwrap()])
    }
}

impl Deref for Dev {
    type Target = Shell;

    fn deref(&self) -> &Shell {
        &self.shell
    }
}

/// Runs commands in a home directory of its own. A line is split at spaces, except between single quotes.
pub struct Shell {
    home: TempDir,
    flags: Vec<String>,
}

#[derive(Debug)]
pub struct Ran {
    pub status: i32,
    pub stdout: String,
    pub stderr: String,
}

impl Shell {
    /// Has no cluster: commands that connect need `-b` or a profile, or they would use localhost:9092.
    pub fn new() -> Shell {
        Shell { home: TempDir::new().unwrap(), flags: Vec::new() }
    }

    pub fn with_flags<const N: usize>(mut self, flags: [&str; N]) -> Shell {
        self.flags.extend(flags.map(str::to_owned));
        self
    }

    pub fn home(&self) -> &Path {
        self.home.path()
    }

    /// Writes a file into the working directory of the commands.
    pub fn file(&self, name: &str, content: impl AsRef<[u8]>) -> PathBuf {
        let path = self.home().join(name);
        std::fs::write(&path, content).unwrap();
        path
    }

    /// For commands that keep running (`Node::spawn`), or need variables.
    pub fn command(&self, line: &str) -> Command {
        let mut command = klamm();
        command.env("HOME", self.home()).current_dir(self.home()).args(&self.flags).args(words(line));
        command
    }

    pub fn run(&self, line: &str) -> Ran {
        self.run_with_input(line, "")
    }

    pub fn run_with_input(&self, line: &str, input: impl AsRef<[u8]>) -> Ran {
        Ran::of(&mut self.command(line), input.as_ref())
    }

    /// Standard output of a command that must succeed.
    #[track_caller]
    pub fn ok(&self, line: &str) -> String {
        let ran = self.run(line);
        assert_eq!(ran.status, 0, "klamm {line}\n{}{}", ran.stdout, ran.stderr);
        ran.stdout
    }

    /// The output with `-o json` of a command that must succeed.
    #[track_caller]
    pub fn json(&self, line: &str) -> Value {
        serde_json::from_str(&self.ok(&format!("-o json {line}"))).unwrap()
    }

    /// Standard error of a command that must end with status 1.
    #[track_caller]
    pub fn fails(&self, line: &str) -> String {
        let ran = self.run(line);
        assert_eq!(ran.status, 1, "klamm {line}\n{}{}", ran.stdout, ran.stderr);
        ran.stderr
    }

    /// Repeats a command until it succeeds and its output satisfies the condition.
    #[track_caller]
    pub fn until(&self, line: &str, condition: impl Fn(&str) -> bool) -> String {
        let end = Instant::now() + PATIENCE;
        loop {
            match self.run(line) {
                ran if ran.status == 0 && condition(&ran.stdout) => return ran.stdout,
                ran => assert!(Instant::now() < end, "klamm {line}\n{}{}", ran.stdout, ran.stderr),
            }
            std::thread::sleep(Duration::from_millis(50));
        }
    }
}

impl Ran {
    pub fn of(command: &mut Command, input: &[u8]) -> Ran {
        let mut child =
            command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        let mut stdin = child.stdin.take().unwrap();
        let output = std::thread::scope(|scope| {
            scope.spawn(move || stdin.write_all(input));
            child.wait_with_output().unwrap()
        });
        let text = |bytes| String::from_utf8_lossy(bytes).into_owned();
        Ran {
            status: output.status.code().unwrap(),
            stdout: text(&output.stdout),
            stderr: text(&output.stderr),
        }
    }
}

fn words(line: &str) -> Vec<&str> {
    let parts = line.split('\'').enumerate();
    parts
        .flat_map(|(at, part)| if at % 2 == 1 { vec![part] } else { part.split_whitespace().collect() })
        .collect()
}
