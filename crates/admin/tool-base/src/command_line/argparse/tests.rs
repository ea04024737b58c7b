//! Cases that the commands in `tests/it` do not contain.

use super::*;

const OPTIONS: &[ArgOpt] =
    &[ArgOpt::new("name", 'n', ArgTakes::Values, ""), ArgOpt::new("quiet", 'q', ArgTakes::Nothing, "")];
const PARSER: ArgParser =
    ArgParser { prog: "tool", description: "", options: OPTIONS, subcommands: &[], metavar: None };

fn parse(line: &str) -> Result<Parsed, UsageFault> {
    let args: Vec<String> = line.split_whitespace().map(str::to_string).collect();
    PARSER.parse(&args)
}

#[test]
fn values_are_found_in_every_form() {
    for line in ["--name x", "--name=x", "-n x", "-nx", "-n=x", "-qnx", "-qn x", "--na x", "-n y --name x"] {
        let Ok(Parsed::Matches(matches)) = parse(line) else { panic!("{line}") };
        assert_eq!(matches.value("name"), Some("x"), "{line}");
        assert_eq!(matches.is_given("quiet"), line.contains('q'), "{line}");
    }
    let Ok(Parsed::Matches(matches)) = parse("-n y --name x") else { panic!("two values") };
    assert_eq!(matches.values("name"), ["y", "x"]);
}

#[test]
fn help_takes_effect_at_its_position() {
    for line in ["-h", "--help", "--he", "-qh", "-h --unknown"] {
        assert_eq!(parse(line), Ok(Parsed::Help), "{line}");
    }
    assert!(parse("--unknown -h").is_err());
}

#[test]
fn files_of_arguments_are_put_in_place() {
    let args = ["a".to_string(), "@f".to_string(), "b".to_string()];
    let read = |path: &str| (path == "f").then(|| "x y\nz\n".to_string());
    assert_eq!(expand_files(&args, read), Ok(["a", "x y", "z", "b"].map(str::to_string).to_vec()));
    let fault = expand_files(&args, |_| None).expect_err("no such file");
    assert_eq!(fault.to_string(), "Could not read arguments from file 'f'");
}

#[test]
fn help_texts_are_wrapped_into_their_column() {
    const LONG: ArgParser = ArgParser {
        prog: "tool",
        description: "Does it.",
        options: &[ArgOpt::new(
            "a-rather-long-option",
            'a',
            ArgTakes::Value,
            "One two three four five six seven eight nine ten eleven twelve thirteen.",
        )
        .required()],
        subcommands: &[],
        metavar: None,
    };
    let expected = "\
usage: tool [-h] --a-rather-long-option A_RATHER_LONG_OPTION

Does it.

optional arguments:
  -h, --help             Print this help.
  --a-rather-long-option A_RATHER_LONG_OPTION, -a A_RATHER_LONG_OPTION
                         One two three four five six seven eight nine ten
                         eleven twelve thirteen.
";
    assert_eq!(LONG.help(&LONG), expected);
}

#[test]
fn one_option_of_a_group_can_be_required() {
    const SERVERS: ArgParser = ArgParser {
        prog: "tool",
        description: "",
        options: &[
            ArgOpt::new("id", 'i', ArgTakes::Integer, "").required(),
            ArgOpt::long_only("config", ArgTakes::Value, ""),
            ArgOpt::new("server", 's', ArgTakes::Value, "").required().exclusive(1),
            ArgOpt::new("controller", 'c', ArgTakes::Value, "").required().exclusive(1),
        ],
        subcommands: &[],
        metavar: None,
    };
    let parse = |line: &str| {
        let args: Vec<String> = line.split_whitespace().map(str::to_string).collect();
        SERVERS.parse(&args).map_err(|fault| fault.to_string())
    };
    assert!(parse("-i 1 -s a").is_ok() && parse("--config x -c a -i -1").is_ok());
    let text = |line: &str| parse(line).expect_err("a fault");
    assert_eq!(text(""), "argument --id/-i is required");
    assert_eq!(text("-i 1"), "one of the arguments --server/-s --controller/-c is required");
    assert_eq!(text("-i x"), "argument --id/-i: could not convert 'x' to Integer (For input string: \"x\")");
    assert_eq!(text("-i 1 -c a -s b"), "argument --server/-s: not allowed with argument --controller/-c");
    let usage = "usage: tool [-h] --id ID [--config CONFIG] (--server SERVER |\n            --controller CONTROLLER)\n";
    assert_eq!(SERVERS.usage(&SERVERS), usage);
}

#[test]
fn other_words_can_be_between_options() {
    const SHELL: ArgParser = ArgParser {
        prog: "shell",
        description: "",
        options: &[
            ArgOpt::new("file", 'f', ArgTakes::Value, "").required(),
            ArgOpt::long_only("words", ArgTakes::Words, "What to do."),
        ],
        subcommands: &[],
        metavar: None,
    };
    let words = |line: &str| {
        let args: Vec<String> = line.split(' ').map(str::to_string).collect();
        match SHELL.parse(&args) {
            Ok(Parsed::Matches(matches)) => matches.values("words").join(" "),
            other => format!("{other:?}"),
        }
    };
    assert_eq!(words("ls -f x a b"), "ls a b");
    assert!(words("-f x --words a").contains("Unrecognized"));
    assert_eq!(SHELL.usage(&SHELL), "usage: shell [-h] --file FILE [words [words ...]]\n");
    assert!(
        SHELL
            .help(&SHELL)
            .contains("positional arguments:\n  words                  What to do.\n\noptional")
    );
}
