//! A connection over the loopback network, for tests of its halves.

use std::thread::JoinHandle;

use klamm_transport::Stream;
use tokio::net::TcpListener;

/// Runs `server` on one end of a connection, and `client` on the other end in a thread. Returns the server's result.
pub fn connected<C: Send + 'static, T>(
    client: impl FnOnce(std::net::TcpStream) -> C + Send + 'static,
    server: impl AsyncFnOnce(Stream, JoinHandle<C>) -> T,
) -> T {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
    runtime.block_on(async {
        let listener = TcpListener::bind(("127.0.0.1", 0)).await.expect("a free port");
        let address = listener.local_addr().expect("has an address");
        let client = std::thread::spawn(move || {
            client(std::net::TcpStream::connect(address).expect("the listener is open"))
        });
        let (socket, _) = listener.accept().await.expect("a client");
        server(socket.into(), client).await
    })
}
