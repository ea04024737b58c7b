//! Every `proptest!` block takes its seed from `klamm_testing`. Without that, it has new cases in each run.

use crate::Findings;
use crate::modules::Module;
use crate::rust_text::line_of;

const CONFIGURATION: &str = "#![proptest_config(klamm_testing::proptest_config!(";

pub fn check(modules: &[Module]) -> Findings {
    let mut findings = Findings::new();
    for module in modules {
        for line in unseeded_lines(&module.text.code) {
            let file = module.file.display();
            findings.push(format!("{file}:{line}: begin the block with {CONFIGURATION}CASES))]"));
        }
    }
    findings
}

fn unseeded_lines(code: &str) -> Vec<usize> {
    let blocks = code.match_indices("proptest!");
    let unseeded = blocks.filter(|(at, name)| {
        !code[at + name.len()..].trim_start_matches([' ', '{', '\n']).starts_with(CONFIGURATION)
    });
    unseeded.map(|(at, _)| line_of(code, at)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn blocks_without_the_shared_configuration_are_found() {
        let code =
            format!("proptest! {{\n {CONFIGURATION}9))]\n}}\nproptest! {{\n}}\nproptest!(|(a: u8)| {{}});");
        assert_eq!(unseeded_lines(&code), [4, 6]);
    }
}
