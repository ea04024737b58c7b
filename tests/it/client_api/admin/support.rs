//! A node with an admin client, and checks that the tests of its calls share.

use std::fmt::Debug;
use std::sync::Mutex;
use std::time::{Duration, Instant};

use klamm_client::admin::{NewTopic, OffsetSpec};
use klamm_client::{Admin, Config, Error, Result, TopicPartition};

use crate::harness::Dev;
use crate::process::{PATIENCE, run};

/// `klamm dev` with an admin client.
pub struct Administered {
    pub admin: Admin,
    pub config: Config,
    /// The mutex lets tasks share it.
    dev: Mutex<Dev>,
}

impl Administered {
    pub fn start() -> Administered {
        let dev = Dev::with(
            "--override offsets.topic.num.partitions=1 --override transaction.state.log.num.partitions=1",
        );
        let config = Config::new(&dev.address);
        Administered { admin: Admin::new(&config).expect("valid"), config, dev: Mutex::new(dev) }
    }

    /// The output of a tool for this node.
    pub fn tool(&self, line: &str) -> String {
        let (name, arguments) = line.split_once(' ').expect("arguments");
        let address = self.dev.lock().expect("no panic").address.clone();
        tool(&format!("{name} --bootstrap-server {address} {arguments}"))
    }

    /// Creates a topic with one partition, and waits for its leader.
    pub async fn partition(&self, topic: &str) -> Result<TopicPartition> {
        self.admin.create_topic(NewTopic::new(topic).partitions(1)).await?;
        let partition = TopicPartition::new(topic, 0);
        self.admin.list_offset(&partition, OffsetSpec::Latest).await?;
        Ok(partition)
    }
}

/// The output of a tool that must succeed.
pub fn tool(line: &str) -> String {
    let output = run(&line.split(' ').collect::<Vec<_>>());
    assert!(output.status.success(), "{line}: {output:?}");
    String::from_utf8(output.stdout).expect("text")
}

/// Runs a test as a task, which proves that the futures of its calls are `Send`.
pub async fn spawned(test: impl Future<Output = Result<()>> + Send + 'static) -> Result<()> {
    tokio::spawn(test).await.expect("no panic")
}

/// Repeats a call until its value is as expected, because brokers learn of changes after the response.
pub async fn until<T: Debug, F: Future<Output = Result<T>>>(
    call: impl Fn() -> F,
    is_expected: impl Fn(&T) -> bool,
) -> T {
    let end = Instant::now() + PATIENCE;
    loop {
        match call().await {
            Ok(value) if is_expected(&value) => return value,
            other => assert!(Instant::now() < end, "still {other:?}"),
        }
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

/// The error of a call, which must have this code and name the resource.
#[track_caller]
pub fn refused<T: Debug>(result: Result<T>, code: &str, resource: &str) -> Error {
    let error = result.expect_err(code);
    assert!(error.code_name() == Some(code) && error.to_string().contains(resource), "{error:?}");
    error
}
