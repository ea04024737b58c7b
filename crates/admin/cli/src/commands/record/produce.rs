//! `klamm record produce`

use klamm_record_operations::write::produce::{Produce, Produced};

use super::{feed, flags};
use crate::context::Context;
use crate::exit::Done;
use crate::output::Page;

pub async fn run(flags: flags::Produce, context: &Context) -> Done {
    let has_schema = flags.subject.is_some() || flags.key_subject.is_some();
    let registry = if has_schema { Some(context.registry()?) } else { context.registry_in_use().await? };
    let change = Produce { record: flags.record(), registry };
    match flags.value.is_some() || flags.tombstone {
        true => {
            context
                .change(&change, flags.change, |page, produced| describe(page, &flags.topic, produced))
                .await
        }
        false => feed::run(&flags, &change, context).await,
    }
}

fn describe(page: &mut Page, topic: &str, produced: &Produced) {
    let what = produced.value_size.map_or("a tombstone".into(), |size| format!("a value of {size} B"));
    let partition =
        produced.partition.map(|partition| format!(", partition {partition}")).unwrap_or_default();
    let offset = produced.offset.map(|offset| format!(", offset {offset}")).unwrap_or_default();
    let verb = page.tense("Produced", "Would produce");
    page.line(format_args!("{verb} {what} to {topic}{partition}{offset}.")).warn_all(&produced.warnings);
}
