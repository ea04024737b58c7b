//! Sets the compatibility level of a subject, or the registry's default.

use klamm_client_core::registry::Registry;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::change::SchemaChange;
use super::terms::{Compatibility, optional};
use crate::words::Word;
use crate::{CommandLine, Fault, LocalBoxFuture, Mode, Result};

/// Applies to later versions. Those that exist are not checked.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SetCompatibility {
    /// Null for the registry's default.
    pub subject: Option<String>,
    /// Null lets a subject inherit its level again.
    #[serde(deserialize_with = "Option::deserialize")]
    pub level: Option<Compatibility>,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct ChangedCompatibility {
    pub subject: Option<String>,
    /// The subject has no versions yet.
    pub is_unused: bool,
    pub before: Compatibility,
    pub after: Compatibility,
    /// Other settings of the subject, because of which it does not inherit the level. It gets the one in the registry's
    /// configuration file then, which a dry run cannot know: its `after` is the level before.
    pub own_settings: Vec<String>,
}

impl SchemaChange for SetCompatibility {
    type Outcome = ChangedCompatibility;

    fn command(&self) -> CommandLine {
        let line =
            CommandLine::new("schema set-compatibility").operand(self.level.map_or("inherit", Word::word));
        self.subject.iter().fold(line, CommandLine::operand).flag("global", self.subject.is_none())
    }

    fn run<'a>(
        &'a self,
        registry: &'a Registry,
        mode: Mode,
    ) -> LocalBoxFuture<'a, Result<ChangedCompatibility>> {
        Box::pin(async move {
            let subject = self.subject.as_deref();
            // This also refuses an empty name, which the registry would take for its default.
            let is_unused = match subject {
                Some(subject) => optional(registry.versions(subject).await)?.is_none(),
                None if self.level.is_none() => {
                    return Err(Fault::invalid("only a subject can inherit its level"));
                }
                None => false,
            };
            let before = registry.level(subject).await?.parse()?;
            let own_settings = match subject.filter(|_| self.level.is_none()) {
                Some(subject) => registry.own_fields(subject).await?,
                None => Vec::new(),
            };
            let mut after = match self.level {
                Some(level) => level,
                None if !own_settings.is_empty() => before,
                None => registry.level(subject.and_then(context_of)).await?.parse()?,
            };
            if !mode.is_dry_run() {
                registry
                    .set_level(subject, self.level.map(|level| level.word().to_uppercase()).as_deref())
                    .await?;
                if !own_settings.is_empty() {
                    after = registry.level(subject).await?.parse()?;
                }
            }
            Ok(ChangedCompatibility { subject: self.subject.clone(), is_unused, before, after, own_settings })
        })
    }
}

/// `:.sales:` for `:.sales:trips-value`.
fn context_of(subject: &str) -> Option<&str> {
    subject.strip_prefix(":.")?.find(':').map(|end| &subject[..end + 3])
}
