//! Shell completions and man pages, from the definition of the parser.
//!
//! The script of a shell only passes the line to `klamm complete`, so it stays valid when the program is updated.
//!
//! - `pages`: man pages
//! - `position`: what a line expects next; `candidates`: the words for that

mod candidates;
mod pages;
mod position;

use std::path::PathBuf;

use clap::{Arg, Command, Subcommand, ValueEnum};

use crate::context::Context;
use crate::exit::Done;
use crate::output::print;

#[derive(Subcommand)]
pub enum Manual {
    /// Print the script that completes commands, topics and groups in a shell
    #[command(after_help = "To install it:\n  \
        bash  echo 'source <(klamm completions bash)' >> ~/.bashrc\n  \
        zsh   echo 'source <(klamm completions zsh)' >> ~/.zshrc    # after compinit\n  \
        fish  klamm completions fish > ~/.config/fish/completions/klamm.fish")]
    Completions {
        /// The shell
        shell: Shell,
    },
    /// Write the man pages into a directory
    Man {
        /// The directory, such as ~/.local/share/man/man1
        #[arg(value_name = "DIR")]
        dir: PathBuf,
    },
    /// Print the candidates for the last word of a line
    #[command(hide = true)]
    Complete { line: String },
}

#[derive(Clone, Copy, ValueEnum)]
pub enum Shell {
    Bash,
    Zsh,
    Fish,
}

pub async fn run(manual: Manual, mut root: Command, context: &Context) -> Done {
    // Adds the global flags to the commands. Those of the rest of the program are added later, and do not have them.
    root.build();
    match manual {
        Manual::Completions { shell: Shell::Bash } => Ok(print(include_str!("klamm.bash"))?),
        Manual::Completions { shell: Shell::Zsh } => Ok(print(include_str!("klamm.zsh"))?),
        Manual::Completions { shell: Shell::Fish } => Ok(print(include_str!("klamm.fish"))?),
        Manual::Man { dir } => pages::write(root, &dir, context),
        Manual::Complete { line } => {
            let tool = |name| Command::new(name).arg(Arg::new("FILE").num_args(0..));
            let root = root
                .subcommands((context.program.commands)())
                .subcommands((context.program.tools)().into_iter().map(tool));
            Ok(print(candidates::of(&root, &line).await)?)
        }
    }
}
