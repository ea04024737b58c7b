//! What a command works with: the cluster, the registry, the workers of Connect, and the output.

use std::cell::OnceCell;
use std::io;

use klamm_client_core::Cluster;
use klamm_client_core::registry::Registry;
use klamm_operations::brokers::layout::Layout;
use klamm_operations::connectors::Connect;
use klamm_operations::{Fault, FaultKind, Result};

use crate::client::{Target, TargetFlags};
use crate::exit::{Done, Exit};
use crate::output::{self, Format, Json, Page};
use crate::program::Program;

const SCHEMAS_TOPIC: &str = "_schemas";

pub struct Context {
    pub flags: TargetFlags,
    pub format: Format,
    pub program: Program,
    target: OnceCell<Result<Target>>,
    cluster: tokio::sync::OnceCell<Cluster>,
}

impl Context {
    pub fn new(flags: TargetFlags, format: Format, program: Program) -> Context {
        Context { flags, format, program, target: OnceCell::new(), cluster: tokio::sync::OnceCell::new() }
    }

    /// The settings of flags, variables and the profile. Commands without a cluster do not read them.
    pub fn target(&self) -> Result<&Target> {
        self.target.get_or_init(|| Target::of(&self.flags)).as_ref().map_err(Fault::clone)
    }

    /// Connects at the first call, and fails at once if the cluster cannot be reached.
    pub async fn cluster(&self) -> Result<Cluster> {
        self.cluster.get_or_try_init(|| async { self.target()?.connect().await }).await.cloned()
    }

    /// Fails if no registry is configured; [`Target::registry`] does not.
    pub fn registry(&self) -> Result<Registry> {
        self.target()?.registry()?.ok_or_else(|| {
            Fault::invalid("the address of the Schema Registry is unknown")
                .with_remedy("add --registry URL, or set schema.registry.url in the profile")
        })
    }

    /// Fails if no worker of Kafka Connect is configured.
    pub fn connect(&self) -> Result<Connect> {
        self.target()?.workers()?.ok_or_else(|| {
            Fault::invalid("the address of Kafka Connect is unknown")
                .with_remedy("add --connect-url URL, or set connect.url in the profile")
        })
    }

    /// The registry, unless it is a local one that has no topic yet. A request would start that of `klamm dev`.
    pub async fn registry_in_use(&self) -> Result<Option<Registry>> {
        let Some(registry) = self.target()?.registry()? else { return Ok(None) };
        if !registry.urls().contains("://localhost:") {
            return Ok(Some(registry));
        }
        let topic = Layout::of(&self.cluster().await?, [SCHEMAS_TOPIC]).await?.topic(SCHEMAS_TOPIC).map(drop);
        Ok((!topic.is_err_and(|fault| fault.kind == FaultKind::NotFound)).then_some(registry))
    }

    /// Prints the value as JSON, or else the page that `describe` fills.
    pub fn show(&self, value: &dyn Json, describe: impl FnOnce(&mut Page)) -> Done {
        let mut page = Page::new(self.format, false);
        describe(&mut page);
        self.print(value, &page)
    }

    pub(crate) fn print(&self, value: &dyn Json, page: &Page) -> Done {
        let printed = output::print(match self.format {
            Format::Table | Format::Wide => page.render(output::has_colour(&io::stdout())),
            Format::Json => output::json(value)?,
            Format::Name => page.render_names(),
        });
        page.print_notices(self.format);
        if page.has_failed() { Err(Exit::Reported) } else { Ok(printed?) }
    }
}
