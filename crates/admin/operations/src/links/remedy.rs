//! Extends the remedy that a broker has written for one topic to all topics with the same fault.

use std::collections::BTreeSet;

use klamm_wire::link::LinkFault;

use crate::command_line::quoted;

/// The beginnings of the commands that end with the names of topics.
const COMMANDS: [&str; 2] = ["klamm link resync ", "klamm link failover "];
/// The kinds of faults whose remedies have no command, and must be applied to each topic.
const OF_EACH_TOPIC: [&str; 2] = ["denied", "missing"];

/// `fault` belongs to `topic`, which is one of `topics`.
pub(super) fn for_all(fault: &LinkFault, topic: &str, topics: &BTreeSet<String>) -> String {
    // Commands are between backticks.
    let parts =
        fault.remedy.split('`').map(|part| extended(part, topic, topics).unwrap_or_else(|| part.to_owned()));
    let remedy = Vec::from_iter(parts).join("`");
    match topics.len() {
        0 | 1 => remedy,
        count if remedy != fault.remedy => format!("{remedy} This applies to each of the {count} topics."),
        _ if OF_EACH_TOPIC.contains(&fault.kind.as_str()) => {
            format!("{remedy} This applies to {}.", Vec::from_iter(topics.iter().cloned()).join(", "))
        }
        _ => remedy,
    }
}

/// `None` unless the text is a command or an option for `topic`.
fn extended(text: &str, topic: &str, topics: &BTreeSet<String>) -> Option<String> {
    let start = text.strip_suffix(topic).filter(|start| start.ends_with(' '))?;
    if start == "--exclude " {
        return Some(Vec::from_iter(topics.iter().map(|name| exclusion(name))).join(" "));
    }
    let end_of_options = if topics.iter().any(|name| name.starts_with('-')) { "-- " } else { "" };
    let names = Vec::from_iter(topics.iter().map(|name| quoted(name))).join(" ");
    COMMANDS.iter().any(|it| start.starts_with(it)).then(|| format!("{start}{end_of_options}{names}"))
}

/// The option takes a pattern, in which a dot would also leave out other topics.
fn exclusion(topic: &str) -> String {
    let separator = if topic.starts_with('-') { '=' } else { ' ' };
    format!("--exclude{separator}{}", quoted(&topic.replace('.', r"\.")))
}

#[cfg(test)]
mod tests {
    use klamm_link::fault::Fault;
    use klamm_link::topic::Stop;

    use super::*;

    fn remedy(fault: &Fault, topics: &[&str]) -> String {
        for_all(&fault.report("old", topics[0]), topics[0], &topics.iter().map(ToString::to_string).collect())
    }

    #[test]
    fn a_remedy_covers_all_topics() {
        let stopped = Fault::Stopped { stop: Stop::Overtaken, end: 5 };
        let conflict = Fault::Conflict { cause: String::new() };
        let denied = Fault::Denied { right: String::new() };
        for (fault, topics, part) in [
            (&stopped, &["old", "b"][..], "`klamm link resync old b old` deletes"),
            (&stopped, &["a", "b"], "`klamm link failover old a b` keeps"),
            (&stopped, &["-a"], "`klamm link resync old -- -a`"),
            (
                &conflict,
                &["a", "b.c"],
                r"`--exclude a --exclude 'b\.c'`. This applies to each of the 2 topics.",
            ),
            (&conflict, &["-a"], "`--exclude=-a`"),
            (&denied, &["a", "b"], "This applies to a, b."),
        ] {
            assert!(remedy(fault, topics).contains(part), "{}", remedy(fault, topics));
        }
        assert_eq!(remedy(&stopped, &["a"]), stopped.report("old", "a").remedy);
    }
}
