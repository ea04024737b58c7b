//! Every `proptest!` block takes its seed from `klamm_testing`. Without that, it has new cases in each run.

use crate::Findings;
use crate::modules::Module;
use crate::source::{Scope, Source, ends_with, line};

const CONFIGURATION: &str = "#![proptest_config(klamm_testing::proptest_config!(";

pub fn check(modules: &[Module]) -> Findings {
    let mut findings = Findings::new();
    for module in modules {
        for line in unseeded_lines(&module.source) {
            let file = module.file.display();
            findings.push(format!("{file}:{line}: begin the block with {CONFIGURATION}CASES))]"));
        }
    }
    findings
}

fn unseeded_lines(source: &Source) -> Vec<usize> {
    let nodes = source.nodes(Scope::WithTests);
    let blocks = nodes.macros.iter().filter(|call| ends_with(&call.path, "proptest"));
    let unseeded =
        blocks.filter(|block| !block.tokens.to_string().replace(' ', "").starts_with(CONFIGURATION));
    unseeded.map(|block| line(block.bang_token.span)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn blocks_without_the_shared_configuration_are_found() {
        let text =
            format!("proptest! {{\n {CONFIGURATION}9))]\n}}\nproptest! {{\n}}\nproptest!(|(a: u8)| {{}});");
        assert_eq!(unseeded_lines(&Source::parse(&text).unwrap()), [4, 6]);
    }
}
