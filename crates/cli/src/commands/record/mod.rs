//! `klamm record`
//!
//! - `consume`: reads; `print`: its output; `template`: `--format`
//! - `produce`: one record; `feed`: many; `source`: reads them from a file

mod consume;
mod feed;
mod flags;
mod print;
mod produce;
mod source;
mod template;

use clap::Subcommand;

use crate::context::Context;
use crate::exit::Done;

#[derive(Subcommand)]
pub enum Verb {
    /// Print the records of a topic, without a consumer group
    #[command(after_help = flags::CONSUME_HELP)]
    Consume(Box<flags::Consume>),
    /// Write one record, or one for each line of the input
    #[command(after_help = flags::PRODUCE_HELP)]
    Produce(Box<flags::Produce>),
}

pub async fn run(verb: Verb, context: &Context) -> Done {
    match verb {
        Verb::Consume(flags) => consume::run(*flags, context).await,
        Verb::Produce(flags) => produce::run(*flags, context).await,
    }
}

#[cfg(test)]
mod tests {
    use klamm_operations::Change;
    use klamm_record_operations::write::encode::{Encoding, Input};
    use klamm_record_operations::write::produce::{NewHeader, NewRecord, Produce};

    use super::*;
    use crate::testing::parsed;

    #[test]
    fn the_command_of_a_record_produces_the_same_record() {
        let input = |text: &str, encoding| Input { text: text.into(), encoding, ..Input::default() };
        let with_schema =
            Input { subject: Some("s".into()), message: Some("a.B".into()), ..input("{}", Encoding::Text) };
        let headers = [(r"a=b\", Some("c=d")), ("-null", None), ("", Some(""))];
        let headers =
            headers.map(|(name, value)| NewHeader { name: name.into(), value: value.map(Into::into) });
        let tombstone = NewRecord { name: "t".into(), ..NewRecord::default() };
        for record in [
            NewRecord { key: Some(with_schema.clone()), partition: Some(2), ..tombstone.clone() },
            NewRecord { key: Some(input("", Encoding::Hex)), value: Some(with_schema), ..tombstone.clone() },
            NewRecord { value: Some(input("-7", Encoding::Int64)), ..tombstone.clone() },
            NewRecord { headers: headers.into(), header_encoding: Encoding::Base64, ..tombstone },
        ] {
            let command = Produce { record: record.clone(), registry: None }.command();
            assert!(
                matches!(parsed(&command), Verb::Produce(flags) if flags.record() == record),
                "{command}"
            );
        }
    }
}
