//! Questions of other threads to a registry in the same process.

use tokio::sync::{mpsc, oneshot};

/// Maximum number of questions that wait for the registry's thread.
const QUESTIONS_MAX: usize = 1024;

pub(crate) type Reply<T> = oneshot::Sender<Result<T, String>>;

pub(crate) enum Question {
    SubjectsOfId(i32, Reply<Vec<String>>),
    Loaded(std::time::Duration, Reply<()>),
}

/// Sends questions to the registry's thread. Its futures run on any thread.
#[derive(Clone)]
pub struct Handle(mpsc::Sender<Question>);

impl Handle {
    pub(crate) fn new() -> (Handle, mpsc::Receiver<Question>) {
        let (sender, receiver) = mpsc::channel(QUESTIONS_MAX);
        (Handle(sender), receiver)
    }

    /// The subjects of the default context that have a schema with this id, after all changes that any node has
    /// acknowledged. Empty for an unknown id.
    ///
    /// # Errors
    /// The topic cannot be read.
    pub async fn subjects_of_id(&self, id: i32) -> Result<Vec<String>, String> {
        self.ask(|reply| Question::SubjectsOfId(id, reply)).await
    }

    /// Waits until the topic has been read to its end.
    ///
    /// # Errors
    /// Reading has taken longer than `limit`, or will not succeed with these settings.
    pub async fn loaded(&self, limit: std::time::Duration) -> Result<(), String> {
        self.ask(|reply| Question::Loaded(limit, reply)).await
    }

    async fn ask<T>(&self, question: impl FnOnce(Reply<T>) -> Question) -> Result<T, String> {
        const STOPPED: &str = "the Schema Registry has stopped";
        let (reply, answer) = oneshot::channel();
        self.0.send(question(reply)).await.map_err(|_| STOPPED)?;
        answer.await.map_err(|_| STOPPED)?
    }
}
