//! Translates the words that users of rpk and kcat type, where an alias of a flag cannot.

use std::ffi::OsString;

use clap::ValueEnum;

use crate::output::Format;

/// `topic consume` and `topic produce` are `record` commands, `--brokers` names the cluster, and `-o` with an offset is
/// the start or end of `consume`.
pub fn translate(mut words: Vec<OsString>) -> Vec<OsString> {
    let text: Vec<String> = words
        .iter()
        .map(|word| word.to_string_lossy().into_owned())
        .take_while(|word| word != "--")
        .collect();
    // Each flag before the noun has a value, in the same word or in the next one.
    let mut noun = 0;
    while let Some(flag) = text.get(noun).filter(|word| word.starts_with('-')) {
        noun += if flag.contains('=') || (!flag.starts_with("--") && flag.len() > 2) { 1 } else { 2 };
    }
    let word = |index: usize| text.get(index).map_or("", String::as_str);
    if word(noun) == "topic" && matches!(word(noun + 1), "consume" | "produce") {
        words[noun] = "record".into();
    }
    for (index, flag) in text.iter().enumerate() {
        let value = word(index + 1);
        // A range such as `0:2` is left to be refused, because it would be read as a time.
        let is_start = Format::from_str(value, false).is_err() && !value.contains(':');
        let is_offset = (flag == "-o" || flag == "--offset") && index > noun && word(noun + 1) == "consume";
        match flag.strip_prefix("--brokers").filter(|rest| rest.is_empty() || rest.starts_with('=')) {
            // `reassignment start` has a flag of this name.
            Some(rest) if index < noun || word(noun) != "reassignment" => {
                words[index] = format!("--bootstrap-server{rest}").into()
            }
            None if is_offset && value.starts_with("e@") => {
                words[index] = "--until".into();
                words[index + 1] = value[1..].into();
            }
            None if is_offset && is_start => words[index] = "--from".into(),
            _ => {}
        }
    }
    words
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_of_other_tools_are_translated() {
        for (typed, meant) in [
            (
                "--brokers a topic consume t -o -5 -o json",
                "--bootstrap-server a record consume t --from -5 -o json",
            ),
            (
                "-ojson topic produce --brokers=a -- --brokers",
                "-ojson record produce --bootstrap-server=a -- --brokers",
            ),
            (
                "--brokers a reassignment start --brokers 1",
                "--bootstrap-server a reassignment start --brokers 1",
            ),
            ("topic consume t -o s@1 -o e@2 -o 0:2", "record consume t --from s@1 --until @2 -o 0:2"),
            ("topic create consume", "topic create consume"),
        ] {
            assert_eq!(
                translate(typed.split(' ').map(Into::into).collect()),
                Vec::from_iter(meant.split(' '))
            );
        }
    }
}
