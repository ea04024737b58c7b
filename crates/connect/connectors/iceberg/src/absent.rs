//! The sink of a build without the feature `tables`. It validates settings, and says how to get a worker that runs them.

use klamm_connect_api::{Connector, Context, Failure, Problem, Setting, Settings, Sink, SinkRecord};

use crate::options;
use crate::settings::SETTINGS;

const ABSENT: &str = "this build of klamm-connect cannot write Iceberg tables; install a package of Klamm, or build \
                      klamm-connect with --features iceberg";

/// It has no values, because no task can be opened.
pub enum IcebergSink {}

impl Connector for IcebergSink {
    const SETTINGS: &'static [Setting] = SETTINGS;

    fn check(settings: &Settings) -> Vec<Problem> {
        options::problems(settings)
    }

    fn warnings(settings: &Settings) -> Vec<Problem> {
        options::warnings(settings)
    }

    async fn probe(_: &Settings, _: &Context) -> Vec<Problem> {
        vec![Problem::new(&Setting::string("connector.class"), ABSENT)]
    }

    async fn open(_: &Settings, _: &Context) -> Result<IcebergSink, Failure> {
        Err(Failure::fatal(ABSENT))
    }
}

impl Sink for IcebergSink {
    async fn put(&mut self, _: Vec<SinkRecord>) -> Result<(), Failure> {
        match *self {}
    }
}
