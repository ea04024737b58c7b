//! `klamm quota`

use clap::{Args, Subcommand};
use klamm_operations::access::quotas::{
    self, AlterQuotas, AlteredQuotas, EntityQuotas, Quota, QuotaAmount, QuotaEntity, QuotaKey, QuotaQuery,
};
use klamm_operations::words::Word;

use crate::change::ChangeFlags;
use crate::context::Context;
use crate::exit::Done;
use crate::output::{Cell, Page};

#[derive(Subcommand)]
pub enum Verb {
    /// List the quotas of users, client ids and addresses
    #[command(visible_alias = "ls")]
    List {
        /// Words that must all occur in a row, such as "user alice"
        search: Vec<String>,
    },
    /// Set quotas, which apply on each broker, and keep the others
    #[command(after_help = "Examples:\n  klamm quota set --default-user --producer-byte-rate 10MB\n  \
        klamm quota set --user alice --client-id importer --producer-byte-rate 50MB\n  \
        klamm quota set --default-ip --connection-creation-rate 20")]
    Set {
        #[command(flatten)]
        entity: EntityFlags,
        #[command(flatten)]
        limits: LimitFlags,
        #[command(flatten)]
        flags: ChangeFlags,
    },
    /// Remove quotas
    Unset {
        /// Quotas to remove, such as producer-byte-rate
        #[arg(value_name = "QUOTA", required_unless_present = "all")]
        keys: Vec<QuotaKey>,
        /// Remove all quotas of this user, client id or address
        #[arg(long, conflicts_with = "keys")]
        all: bool,
        #[command(flatten)]
        entity: EntityFlags,
        #[command(flatten)]
        flags: ChangeFlags,
    },
}

#[derive(Args)]
#[group(required = true)]
pub struct EntityFlags {
    /// A user, without User:
    #[arg(long)]
    user: Option<String>,
    /// Each user without a quota of its own
    #[arg(long)]
    default_user: bool,
    /// A client id; may be combined with a user
    #[arg(long, value_name = "ID")]
    client_id: Option<String>,
    /// Each client id without a quota of its own
    #[arg(long)]
    default_client_id: bool,
    /// An IP address
    #[arg(long, value_name = "ADDRESS")]
    ip: Option<String>,
    /// Each address without a quota of its own
    #[arg(long)]
    default_ip: bool,
}

#[derive(Args)]
#[group(required = true)]
pub struct LimitFlags {
    /// Maximum bytes produced per second, such as 10MB or 512KiB
    #[arg(long, value_name = "SIZE")]
    producer_byte_rate: Option<String>,
    /// Maximum bytes consumed per second
    #[arg(long, value_name = "SIZE")]
    consumer_byte_rate: Option<String>,
    /// Maximum time for requests, in percent of one thread
    #[arg(long, value_name = "PERCENT")]
    request_percentage: Option<String>,
    /// Maximum number of partitions created and deleted per second
    #[arg(long, value_name = "RATE")]
    controller_mutation_rate: Option<String>,
    /// Maximum number of new connections per second; only for addresses
    #[arg(long, value_name = "RATE")]
    connection_creation_rate: Option<String>,
    /// Quotas to remove in the same change
    #[arg(long, value_name = "QUOTA", value_delimiter = ',')]
    unset: Vec<QuotaKey>,
}

pub async fn run(verb: Verb, context: &Context) -> Done {
    match verb {
        Verb::List { search } => {
            let query = QuotaQuery { search: search.join(" "), ..QuotaQuery::default() };
            let found = quotas::list(&quotas::all(&context.cluster().await?).await?, &query);
            context.show(&found, |page| list(page, &found.items))
        }
        Verb::Set { entity, limits, flags } => {
            context.change(&set(entity.into(), limits), flags, altered).await
        }
        Verb::Unset { keys, all, entity, flags } => {
            context.change(&unset(entity.into(), keys, all), flags, altered).await
        }
    }
}

impl From<EntityFlags> for QuotaEntity {
    fn from(flags: EntityFlags) -> QuotaEntity {
        let EntityFlags { user, default_user, client_id, default_client_id, ip, default_ip } = flags;
        QuotaEntity { ip, default_ip, user, default_user, client_id, default_client_id }
    }
}

fn set(entity: QuotaEntity, limits: LimitFlags) -> AlterQuotas {
    let amounts = [
        (QuotaKey::Produce, limits.producer_byte_rate),
        (QuotaKey::Consume, limits.consumer_byte_rate),
        (QuotaKey::Requests, limits.request_percentage),
        (QuotaKey::Mutations, limits.controller_mutation_rate),
        (QuotaKey::Connections, limits.connection_creation_rate),
    ];
    let set = amounts.into_iter().filter_map(|(key, text)| Some((key, QuotaAmount::Text(text?))));
    AlterQuotas { entity, set: set.collect(), unset: limits.unset }
}

fn unset(entity: QuotaEntity, mut keys: Vec<QuotaKey>, all: bool) -> AlterQuotas {
    keys.extend(QuotaKey::ALL.iter().filter(|key| all && entity.can_have(**key)));
    AlterQuotas { entity, set: [].into(), unset: keys }
}

fn value(quota: Option<&Quota>) -> Cell {
    quota.map_or_else(Cell::absent, |quota| Cell::number(quota.text.replace(' ', "")))
}

fn list(page: &mut Page, items: &[EntityQuotas]) {
    let name =
        |name: &Option<String>, is_default| if is_default { Cell::text("<default>") } else { name.into() };
    page.table(
        items.iter().flat_map(|item| item.quotas.iter().map(|(key, quota)| (&item.entity, key, quota))),
    )
    .column("USER", |(entity, ..)| name(&entity.user, entity.default_user))
    .column("CLIENT-ID", |(entity, ..)| name(&entity.client_id, entity.default_client_id))
    .column("IP", |(entity, ..)| name(&entity.ip, entity.default_ip))
    .column("QUOTA", |(_, key, _)| Cell::text(key))
    .column("VALUE", |(.., quota)| value(Some(quota)));
    if items.is_empty() {
        page.note("no quotas found");
    }
}

fn altered(page: &mut Page, outcome: &AlteredQuotas) {
    let verb =
        if outcome.changes.is_empty() { "Nothing changes in" } else { page.tense("Changed", "Would change") };
    page.line(format_args!("{verb} the quotas of {}", outcome.entity));
    page.table(&outcome.changes)
        .column("QUOTA", |change| Cell::text(change.key))
        .column("BEFORE", |change| value(change.before.as_ref()))
        .column("AFTER", |change| value(change.after.as_ref()));
}

#[cfg(test)]
mod tests {
    use klamm_operations::Change;

    use super::*;
    use crate::testing::parsed;

    #[test]
    fn commands_make_the_same_changes() {
        let entity =
            QuotaEntity { user: Some("-a b".into()), default_client_id: true, ..QuotaEntity::default() };
        let amounts = QuotaKey::ALL.iter().map(|key| (*key, QuotaAmount::Text(format!("{} /s", *key as u8))));
        let change = AlterQuotas { entity, set: amounts.collect(), unset: vec![QuotaKey::Consume] };
        let Verb::Set { entity, limits, .. } = parsed(&change.command()) else { panic!() };
        assert_eq!(set(entity.into(), limits), change);

        let change = AlterQuotas { set: [].into(), ..change };
        let Verb::Unset { keys, all, entity, .. } = parsed(&change.command()) else { panic!() };
        assert_eq!(unset(entity.into(), keys, all), change);
    }
}
