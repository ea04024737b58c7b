//! Creates a link, or changes what it copies.

use std::hash::{BuildHasher, RandomState};

use klamm_client_core::Cluster;
use klamm_link::definition::{has_same_addresses, to_properties};
use klamm_link::producer_id::tag_of;
use klamm_link::selection::Selection;
use klamm_wire::link::{LinkCommand, LinkDefinition};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::names::some_of;
use super::observed::{Answers, Observed, until_visible};
use super::options::{LinkOptions, LinkRemovals, LinkSettings};
use super::preview::{self, LinkPreview};
use super::{requests, schemas};
use crate::{Change, CommandLine, Fault, FaultKind, LocalBoxFuture, Mode, Result};

#[derive(Clone, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CreateLink {
    pub name: String,
    pub options: LinkOptions,
}

#[derive(Clone, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SetLink {
    pub name: String,
    #[serde(default)]
    pub options: LinkOptions,
    #[serde(default)]
    pub remove: LinkRemovals,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct ConfiguredLink {
    pub name: String,
    /// The settings after the change.
    pub settings: LinkSettings,
    /// Null if the change needs nothing of the source.
    pub preview: Option<LinkPreview>,
    pub warnings: Vec<String>,
}

impl Change for CreateLink {
    type Outcome = ConfiguredLink;

    fn command(&self) -> CommandLine {
        self.options.add_to(CommandLine::new("link create").operand(&self.name))
    }

    fn run<'a>(&'a self, cluster: &'a Cluster, mode: Mode) -> LocalBoxFuture<'a, Result<ConfiguredLink>> {
        Box::pin(async move {
            let name = &self.name;
            let mut link = self.definition()?;
            if Answers::load(cluster, name, false).await?.merged(name).is_some() {
                return Err(Fault::new(FaultKind::Conflict, format!("link {name} exists already"))
                    .with_remedy(format!("`klamm link set {name}` changes it.")));
            }
            let checked = schemas::check_target(cluster, &link).await;
            let mut warnings = checked.map_err(|fault| for_new_link(fault, name))?;
            let answer = requests::survey(cluster, &link, false).await?;
            link.created_ms = answer.now_ms;
            link.source_cluster_id = answer.survey.cluster_id.clone();
            let preview = preview::of(cluster, &link, answer.survey, &mut warnings).await;
            let preview = preview.map_err(|fault| for_new_link(fault, name))?;
            let command = requests::command(LinkCommand::CREATE, &link, answer.now_ms, mode);
            store(cluster, LinkCommand { definition: link, ..command }, Some(preview), warnings).await
        })
    }
}

impl CreateLink {
    fn definition(&self) -> Result<LinkDefinition> {
        if self.options.from.is_empty() {
            return Err(Fault::invalid("the address of the source is missing"));
        }
        if self.options.topics.is_empty() && !self.options.names_schemas() {
            return Err(Fault::invalid("the link would copy nothing")
                .with_remedy("Select topics with --topic. The pattern '.*' selects all."));
        }
        let tag = tag_of(RandomState::new().hash_one(&self.name));
        let mut link = LinkDefinition { name: self.name.clone(), tag, ..LinkDefinition::default() };
        self.options.apply(&mut link)?;
        Ok(link)
    }
}

/// The brokers' remedies are meant for a link that exists.
fn for_new_link(fault: Fault, name: &str) -> Fault {
    let remedy = fault.remedy.as_ref().map(|text| text.replace(&format!("klamm link set {name} "), ""));
    Fault { remedy, ..fault.context(format!("cannot create link {name}")) }
}

impl Change for SetLink {
    type Outcome = ConfiguredLink;

    fn command(&self) -> CommandLine {
        self.remove.add_to(self.options.add_to(CommandLine::new("link set").operand(&self.name)))
    }

    fn run<'a>(&'a self, cluster: &'a Cluster, mode: Mode) -> LocalBoxFuture<'a, Result<ConfiguredLink>> {
        Box::pin(async move {
            if self.options == LinkOptions::default() && self.remove == LinkRemovals::default() {
                return Err(Fault::invalid("no change of the link is given"));
            }
            let observed = Observed::load(cluster, &self.name).await?;
            let mut link = observed.link.clone();
            self.remove.apply(&mut link)?;
            self.options.apply(&mut link)?;
            let mut warnings = Vec::from_iter(still_linked(&observed, &link));
            let keeps_client = self.keeps_client(&observed.link, &link, &mut warnings)?;
            link.client.retain(|_| keeps_client || self.options.client.is_some());
            if !observed.linked().any(|topic| link.schemas_topic.as_ref() == Some(&topic.name))
                && self.options.names_schemas()
            {
                warnings.extend(schemas::check_target(cluster, &link).await?);
            }
            let mut preview = None;
            if self.options.needs_source() || self.remove.needs_source(&link) {
                let survey = requests::survey(cluster, &link, keeps_client).await?.survey;
                let previewed = preview::of(cluster, &link, survey, &mut warnings).await;
                preview = Some(
                    previewed.map_err(|fault| fault.context(format!("cannot change link {}", self.name)))?,
                );
            }
            let command = requests::command(LinkCommand::SET, &link, observed.now_ms, mode);
            store(cluster, LinkCommand { definition: link, keeps_client, ..command }, preview, warnings).await
        })
    }
}

impl SetLink {
    /// Whether the stored properties stay. They never go to a new address, which could be a server that collects them.
    fn keeps_client(
        &self,
        stored: &LinkDefinition,
        link: &LinkDefinition,
        warnings: &mut Vec<String>,
    ) -> Result<bool> {
        if self.options.client.is_some() || self.remove.client {
            return Ok(false);
        }
        if has_same_addresses(stored, link) {
            return Ok(true);
        }
        let protocol = to_properties(&stored.client).remove("security.protocol");
        if protocol.is_some_and(|it| !it.trim().eq_ignore_ascii_case("PLAINTEXT"))
            || stored.registry_url.is_some()
        {
            return Err(Fault::invalid("the stored client properties are not sent to a new address")
                .with_remedy(
                    "Give them again with --from-config FILE, or remove them with --no-from-config.",
                ));
        }
        warnings.push("A new address discards the client properties that the link may have had.".to_owned());
        Ok(false)
    }
}

/// A warning about the topics that the change no longer selects.
fn still_linked(observed: &Observed, link: &LinkDefinition) -> Option<String> {
    let selects = |link: &LinkDefinition, selection: &Selection, topic: &String| {
        selection.has_topic(topic) || link.schemas_topic.as_ref() == Some(topic)
    };
    let before = Selection::of(&observed.link).ok()?;
    let after = Selection::of(link).ok()?;
    let topics = observed.linked().map(|topic| &topic.name);
    let dropped = Vec::from_iter(
        topics.filter(|it| selects(&observed.link, &before, it) && !selects(link, &after, it)),
    );
    (!dropped.is_empty()).then(|| {
        format!(
            "The link no longer selects {}, but a linked topic is copied until it is promoted, failed over or deleted.",
            some_of(&dropped)
        )
    })
}

async fn store(
    cluster: &Cluster,
    command: LinkCommand,
    preview: Option<LinkPreview>,
    mut warnings: Vec<String>,
) -> Result<ConfiguredLink> {
    let name = command.link.name.clone();
    let settings = LinkSettings::of(&command.definition);
    let is_applied = !command.validate_only;
    let verb = if command.action == LinkCommand::CREATE { "create" } else { "change" };
    warnings.extend(requests::send(cluster, command, verb).await?.iter().map(ToString::to_string));
    if is_applied {
        until_visible(cluster, &name, &|status| {
            status.is_some_and(|it| LinkSettings::of(&it.definition) == settings)
        })
        .await;
    }
    Ok(ConfiguredLink { name, settings, preview, warnings })
}
