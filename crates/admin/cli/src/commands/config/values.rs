//! `klamm config get`, `set` and `unset`.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use klamm_operations::configs::{
    ChangedSettings, ConfigKind, ConfigOrigin, ConfigQuery, ConfigValue, SetConfig, Setting, Settings,
    UnsetConfig,
};
use klamm_operations::{Fault, Result};

use crate::change::ChangeFlags;
use crate::context::Context;
use crate::exit::Done;
use crate::output::units::count;
use crate::output::{Cell, Page, Tone};
use crate::{input, parse};

const SET_EXAMPLES: &str = "Examples:
  klamm config set topic orders retention.ms=7d cleanup.policy=compact,delete
  klamm config set broker default message.max.bytes=8MiB
  klamm config set group mailers share.auto.offset.reset=earliest
  klamm config set logger 1 root=debug";

#[derive(Subcommand)]
pub enum Verb {
    /// Show the settings of a topic, a broker or a group, or log levels
    Get(Get),
    /// Change settings; durations and sizes may have units, such as 7d or 512MiB
    #[command(after_help = SET_EXAMPLES)]
    Set(Set),
    /// Reset settings to their defaults
    Unset(Unset),
}

#[derive(Args, Clone)]
struct Resource {
    /// What has the settings
    #[arg(value_parser = parse::choice::<ConfigKind>(&["topic", "broker", "group", "logger"]))]
    kind: ConfigKind,
    /// Name of the topic or group, or id of the broker; `default` stands for all brokers
    name: String,
}

#[derive(Args)]
pub struct Get {
    #[command(flatten)]
    resource: Resource,
    /// Only these settings, with their descriptions
    #[arg(value_name = "KEY", conflicts_with_all = ["search", "changed"])]
    keys: Vec<String>,
    /// Words that must occur in name, value or description
    #[arg(short, long, value_name = "WORDS")]
    search: Option<String>,
    /// Leave out settings that have Kafka's defaults
    #[arg(short, long)]
    changed: bool,
}

#[derive(Args)]
pub struct Set {
    #[command(flatten)]
    resource: Resource,
    #[arg(value_name = "KEY=VALUE", value_parser = parse::pair, required_unless_present = "file")]
    values: Vec<(String, String)>,
    /// Also set the properties in this file (- for standard input), such as passwords
    #[arg(short, long, value_name = "FILE")]
    file: Option<PathBuf>,
    #[command(flatten)]
    flags: ChangeFlags,
}

#[derive(Args)]
pub struct Unset {
    #[command(flatten)]
    resource: Resource,
    #[arg(value_name = "KEY", required = true)]
    keys: Vec<String>,
    #[command(flatten)]
    flags: ChangeFlags,
}

pub async fn run(verb: Verb, context: &Context) -> Done {
    match verb {
        Verb::Get(get) => get.run(context).await,
        Verb::Set(set) => context.change(&set.change()?, set.flags, show_change).await,
        Verb::Unset(unset) => context.change(&unset.change(), unset.flags, show_change).await,
    }
}

impl Get {
    async fn run(self, context: &Context) -> Done {
        let Resource { kind, name } = self.resource;
        let query =
            ConfigQuery { kind, name, search: self.search.unwrap_or_default(), changed: self.changed };
        let all = query.run(&context.cluster().await?).await?;
        if self.keys.is_empty() {
            return context.show(&all, |page| show_table(page, &all.items));
        }
        let named = self.keys.iter().map(|key| all.named(key).cloned());
        let named = Settings { items: named.collect::<Result<_>>()? };
        context.show(&named, |page| named.items.iter().for_each(|setting| show_fields(page, setting)))
    }
}

impl Set {
    fn change(&self) -> Result<SetConfig> {
        let text = self.file.as_deref().map(input::text).transpose()?.unwrap_or_default();
        let of_file = klamm_config::parse_properties(text.as_bytes()).map_err(Fault::invalid)?;
        let Resource { kind, name } = self.resource.clone();
        Ok(SetConfig { kind, name, values: of_file.into_iter().chain(self.values.clone()).collect() })
    }
}

impl Unset {
    fn change(&self) -> UnsetConfig {
        let Resource { kind, name } = self.resource.clone();
        UnsetConfig { kind, name, keys: self.keys.clone() }
    }
}

fn value(value: Option<&ConfigValue>, is_hidden: bool) -> Cell {
    match value {
        _ if is_hidden => Cell::text("(hidden)").tone(Tone::Dim),
        Some(value) if value.text.is_empty() => Cell::text("(empty)").tone(Tone::Dim),
        value => value.map(Cell::text).into(),
    }
}

fn value_of(setting: &Setting) -> Cell {
    value(setting.value.as_ref(), setting.sensitive && setting.origin != ConfigOrigin::Default)
}

fn show_table(page: &mut Page, settings: &[Setting]) {
    page.table(settings)
        .column("KEY", |setting| &setting.name)
        .column("ORIGIN", |setting| {
            Cell::variant(setting.origin).tone_if(setting.origin == ConfigOrigin::Default, Tone::Dim)
        })
        .column("VALUE", value_of)
        .wide("DEFAULT", |setting| value(setting.default.as_ref(), false))
        .wide("TYPE", |setting| Cell::variant(setting.kind))
        .wide("READ-ONLY", |setting| setting.read_only)
        .wide("DESCRIPTION", |setting| &setting.description);
    if settings.is_empty() {
        page.note("no settings found");
    }
}

fn show_fields(page: &mut Page, setting: &Setting) {
    let inherited = setting.inherited_from.as_ref().map(|name| format!(" ({name})")).unwrap_or_default();
    page.gap().field("Key", &setting.name).field("Value", value_of(setting));
    page.field("Origin", format!("{}{inherited}", Cell::variant(setting.origin)));
    page.field("Default", value(setting.default.as_ref(), false)).field("Type", Cell::variant(setting.kind));
    if !setting.choices.is_empty() {
        page.field("Choices", &setting.choices);
    }
    page.field("Read-only", setting.read_only);
    if let Some(description) = &setting.description {
        page.gap().paragraph(description);
    }
}

fn show_change(page: &mut Page, changed: &ChangedSettings) {
    let verb = page.tense("Changed", "Would change");
    page.line(format_args!("{verb} {}.", count(changed.settings.len(), "setting")));
    page.table(&changed.settings)
        .column("KEY", |setting| &setting.name)
        .column("BEFORE", |setting| value(setting.before.as_ref(), setting.sensitive))
        .column("AFTER", |setting| value(setting.after.as_ref(), setting.sensitive));
    page.warn_all(&changed.warnings);
}

#[cfg(test)]
mod tests {
    use klamm_operations::Change;

    use super::*;
    use crate::testing::parsed;

    #[test]
    fn commands_make_the_same_changes() {
        for kind in [ConfigKind::Topic, ConfigKind::Broker, ConfigKind::Group, ConfigKind::Logger] {
            let values = [("compression.type".to_owned(), "-a=b, c".to_owned())].into();
            let set = SetConfig { kind, name: "-1".into(), values };
            assert!(
                matches!(parsed(&set.command()), Verb::Set(flags) if flags.change().as_ref() == Ok(&set)),
                "{set:?}"
            );
            let unset = UnsetConfig { kind, name: "default".into(), keys: vec!["a".into(), "b".into()] };
            assert!(
                matches!(parsed(&unset.command()), Verb::Unset(flags) if flags.change() == unset),
                "{unset:?}"
            );
        }
    }
}
