//! Passes the reply of a handler to hyper.

use std::io;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use http_body_util::Full;
use hyper::StatusCode;
use hyper::body::{Body, Frame, SizeHint};
use hyper::header::{
    CACHE_CONTROL, CONNECTION, CONTENT_LENGTH, CONTENT_TYPE, HeaderName, HeaderValue, X_CONTENT_TYPE_OPTIONS,
};
use tokio::sync::mpsc;

use super::progress::{Phase, Progress};
use crate::fields;
use crate::message::{Part, Response, Status};

pub enum ResponseBody {
    Whole(Full<Bytes>),
    Parts { parts: mpsc::Receiver<Part>, progress: Rc<Progress> },
}

pub fn whole(response: Response, progress: &Progress) -> hyper::Response<ResponseBody> {
    progress.begin(Phase::Sending);
    let mut head = head(&response);
    // hyper would leave out a length of 0 in the response to HEAD.
    if has_body(response.status) {
        head.headers_mut().insert(CONTENT_LENGTH, response.body.len().into());
    }
    head.map(|()| ResponseBody::Whole(Full::new(response.body)))
}

pub fn streamed(
    response: Response,
    parts: mpsc::Receiver<Part>,
    progress: &Rc<Progress>,
) -> hyper::Response<ResponseBody> {
    progress.begin(Phase::SendingPart);
    head(&response).map(|()| ResponseBody::Parts { parts, progress: progress.clone() })
}

/// Makes a response the last one of its connection.
pub fn closing(mut response: hyper::Response<ResponseBody>) -> hyper::Response<ResponseBody> {
    response.headers_mut().insert(CONNECTION, HeaderValue::from_static("close"));
    response
}

fn has_body(status: Status) -> bool {
    !matches!(status, Status::NoContent | Status::NotModified)
}

fn head(response: &Response) -> hyper::Response<()> {
    let mut head = hyper::Response::new(());
    *head.status_mut() = StatusCode::from_u16(response.status.code()).expect("each code has three digits");
    let headers = head.headers_mut();
    if has_body(response.status) && !response.content_type.is_empty() {
        headers.insert(CONTENT_TYPE, fields::value(response.content_type));
    }
    for (name, value) in &response.fields {
        let name = HeaderName::from_bytes(name.as_bytes()).expect("the names of fields are tokens");
        headers.append(name, fields::value(value));
    }
    headers.entry(CACHE_CONTROL).or_insert(HeaderValue::from_static("no-store"));
    headers.insert(X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
    head
}

impl Body for ResponseBody {
    type Data = Bytes;
    type Error = io::Error;

    fn poll_frame(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<io::Result<Frame<Bytes>>>> {
        let (parts, progress) = match self.get_mut() {
            ResponseBody::Whole(body) => {
                return Pin::new(body).poll_frame(cx).map_err(|never| match never {});
            }
            ResponseBody::Parts { parts, progress } => (parts, progress),
        };
        // The next part is taken only when the last one has been sent, so a slow client slows the sender down. The
        // socket wakes the task then.
        if progress.phase() == Phase::SendingPart {
            return Poll::Pending;
        }
        Poll::Ready(match ready!(parts.poll_recv(cx)) {
            Some(Part::Data(data)) => {
                progress.begin(Phase::SendingPart);
                Some(Ok(Frame::data(data)))
            }
            Some(Part::End) => {
                progress.begin(Phase::Sending);
                None
            }
            None => Some(Err(io::ErrorKind::ConnectionAborted.into())),
        })
    }

    fn is_end_stream(&self) -> bool {
        matches!(self, ResponseBody::Whole(body) if body.is_end_stream())
    }

    fn size_hint(&self) -> SizeHint {
        match self {
            ResponseBody::Whole(body) => body.size_hint(),
            ResponseBody::Parts { .. } => SizeHint::new(),
        }
    }
}
