//! Man pages: `klamm.1`, `klamm-topic.1`, `klamm-topic-create.1` and so on.

use std::fs;
use std::io;
use std::path::Path;

use clap::Command;
use clap_mangen::Man;
use klamm_operations::Fault;

use crate::context::Context;
use crate::exit::Done;
use crate::output::units::count;

const ENVIRONMENT: &str = "KLAMM_BOOTSTRAP, KLAMM_REGISTRY, KLAMM_CONNECT_URL and KLAMM_PROFILE are the defaults of -b, \
                           --registry, --connect-url and --profile. NO_COLOR turns colours off. Profiles are in \
                           ~/.config/klamm/profiles.toml, or below XDG_CONFIG_HOME.";

pub fn write(root: Command, dir: &Path, context: &Context) -> Done {
    let tools = (context.program.tools)();
    let tools = format!("Kafka's tools are commands too, each with its own --help: {}.", tools.join(", "));
    let root = root.after_help(format!("{tools}\n\n{ENVIRONMENT}")).subcommands((context.program.commands)());
    let mut files = Vec::new();
    fs::create_dir_all(dir)
        .and_then(|()| write_tree(&root, "klamm", dir, &mut files))
        .map_err(|error| Fault::invalid(format_args!("cannot write to {}: {error}", dir.display())))?;
    context.show(&files, |page| {
        page.names(&files).line(format_args!("Wrote {} to {}.", count(files.len(), "page"), dir.display()));
    })
}

fn write_tree(command: &Command, words: &str, dir: &Path, files: &mut Vec<String>) -> io::Result<()> {
    let name = words.replace(' ', "-");
    let page = command.clone().display_name(&name).bin_name(words);
    let mut text = Vec::new();
    let man = Man::new(page).title(name.to_uppercase()).source(concat!("Klamm ", env!("CARGO_PKG_VERSION")));
    man.render(&mut text)?;
    files.push(format!("{name}.1"));
    fs::write(
        dir.join(format!("{name}.1")),
        String::from_utf8_lossy(&text).replace(".SH EXTRA", ".SH NOTES"),
    )?;
    let mut below =
        command.get_subcommands().filter(|below| !below.is_hide_set() && below.get_name() != "help");
    below.try_for_each(|below| write_tree(below, &format!("{words} {}", below.get_name()), dir, files))
}
