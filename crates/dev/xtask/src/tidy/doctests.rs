//! Code in the documentation of a crate is tested. Most crates have none and say `doctest = false`, because rustdoc needs
//! some seconds to find that out.

use crate::Findings;
use crate::modules::Module;

const OFF: &str = "doctest = false";

pub fn check(manifest: &str, modules: &[Module]) -> Findings {
    if !manifest.contains(OFF) {
        return Findings::new();
    }
    let untested = modules.iter().filter(|module| has_code(&module.source.text));
    let finding = |module: &Module| {
        format!(
            "{}: code in documentation, but the manifest has `{OFF}`; otherwise write ```text",
            module.file.display()
        )
    };
    untested.map(finding).collect()
}

/// Whether a block in the documentation is code, which begins without `text`.
fn has_code(text: &str) -> bool {
    let documentation = text.lines().map(str::trim_start);
    let documentation =
        documentation.filter_map(|line| line.strip_prefix("//!").or(line.strip_prefix("///")));
    let fences = documentation.filter_map(|line| line.trim().strip_prefix("```"));
    fences.step_by(2).any(|language| !language.trim_start_matches('`').starts_with("text"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn code_is_told_from_text() {
        assert!(!has_code("//! ```text\n//! a\n//! ```\n/// ```text\n/// ```\nfn a() {}"));
        assert!(has_code("//! ```text\n//! a\n//! ```\n    /// ```\n    /// a();\n    /// ```\n"));
        assert!(has_code("//! ```no_run\n//! a();\n//! ```\n"));
    }
}
