//! Decides who may read the dashboard: checks each request's host name and token.

use std::hint::black_box;
use std::net::IpAddr;
use std::path::Path;
use std::sync::Arc;

use axum::extract::{Request, State};
use axum::http::{HeaderName, StatusCode, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use cluster_gossip::{decode_text, new_key};

use super::assets;
use super::options::{Server, host_name};
use crate::failure::{Failure, Outcome};

/// Attempts are not rate-limited, so a token must be too long to guess.
const TOKEN_LENGTH_MIN: usize = 16;

/// The header in which the page sends its token. `Authorization` may belong to a reverse proxy, and
/// a browser would send a cookie to every port of the host, including those of other users.
const PAGE_TOKEN: HeaderName = HeaderName::from_static("x-dashboard-token");

pub struct Guard {
    is_loopback: bool,
    hosts: Vec<String>,
    token: String,
    is_generated: bool,
}

impl Guard {
    pub fn new(server: &Server) -> Outcome<Guard> {
        Ok(Guard {
            is_loopback: server.listen.ip().is_loopback(),
            hosts: server.allow_host.clone(),
            token: server.token_file.as_deref().map_or_else(generate_token, read_token)?,
            is_generated: server.token_file.is_none(),
        })
    }

    /// The token, unless the user has chosen it.
    pub fn generated_token(&self) -> Option<&str> {
        self.is_generated.then_some(&self.token)
    }

    /// Whether a path needs no token. Probes never have a token, and monitoring systems cannot
    /// know a generated one.
    fn is_public(&self, path: &str) -> bool {
        let has_no_values = matches!(path, "/metrics" | "/api/health") || assets::contains(path);
        path == "/healthz" || self.is_generated && has_no_values
    }

    /// Prevents DNS rebinding, in which a foreign site points its own name at this server and reads
    /// the responses in the user's browser.
    fn allows_host(&self, name: &str) -> bool {
        (!self.is_loopback && self.hosts.is_empty())
            || name == "localhost"
            || name.parse().is_ok_and(|ip: IpAddr| ip.is_loopback() || !self.is_loopback)
            || self.hosts.iter().any(|host| host == name)
    }

    fn accepts(&self, given: &str) -> bool {
        let token = &self.token;
        // The time must not reveal how many bytes match.
        let difference =
            token.bytes().zip(given.bytes()).fold(0, |sum, (a, b)| black_box(sum | (a ^ b)));
        difference == 0 && given.len() == token.len()
    }
}

/// A random token that needs no escaping in a URL or a shell.
fn generate_token() -> Outcome<String> {
    Ok(new_key()?.replace(['+', '/', '='], ""))
}

fn read_token(path: &Path) -> Outcome<String> {
    let failed = |why: String| Failure::Usage(format!("--token-file {}: {why}", path.display()));
    let bytes = std::fs::read(path).map_err(|error| failed(error.to_string()))?;
    let text = decode_text(&bytes).map_err(failed)?;
    let token = text.trim();
    if token.len() < TOKEN_LENGTH_MIN || !token.bytes().all(|byte| byte.is_ascii_graphic()) {
        return Err(failed(format!(
            "the token must be at least {TOKEN_LENGTH_MIN} ASCII characters without spaces; \
             create it with `cluster-gossip keygen`"
        )));
    }
    Ok(token.to_owned())
}

/// A bearer token, or the password of basic authentication, which browsers prompt for.
fn presented_token(authorization: &str) -> Option<String> {
    let (scheme, value) = authorization.split_once(' ')?;
    match scheme.to_ascii_lowercase().as_str() {
        "bearer" => Some(value.trim().to_owned()),
        "basic" => {
            let credentials = String::from_utf8(STANDARD.decode(value.trim()).ok()?).ok()?;
            Some(credentials.split_once(':')?.1.to_owned())
        }
        _ => None,
    }
}

fn header_text(request: &Request, name: HeaderName) -> &str {
    request.headers().get(name).and_then(|value| value.to_str().ok()).unwrap_or_default()
}

/// What a route knows about the sender of an admitted request.
#[derive(Clone)]
pub struct Caller {
    pub has_token: bool,
}

/// Middleware for all routes.
pub async fn admit(State(guard): State<Arc<Guard>>, mut request: Request, next: Next) -> Response {
    let name = host_name(header_text(&request, header::HOST)).unwrap_or_default();
    if !guard.allows_host(&name) {
        let text = format!(
            "the host name {name:?} is not allowed; if it is yours, pass it to --allow-host, and \
             keep --listen as it is\n"
        );
        return (StatusCode::FORBIDDEN, text).into_response();
    }
    let path = request.uri().path();
    let presented = presented_token(header_text(&request, header::AUTHORIZATION));
    let has_token = presented.is_some_and(|token| guard.accepts(&token))
        || guard.accepts(header_text(&request, PAGE_TOKEN));
    if has_token || guard.is_public(path) {
        request.extensions_mut().insert(Caller { has_token });
        return next.run(request).await;
    }
    // A basic challenge would cover the page's own explanation with a password prompt.
    let scheme = if guard.is_generated && path.starts_with("/ui/") { "Bearer" } else { "Basic" };
    let challenge = [(header::WWW_AUTHENTICATE, format!("{scheme} realm=\"Cluster Gossip\""))];
    let text = match guard.is_generated {
        true => {
            "open the URL that `cluster-gossip serve` has printed, or send its token as a \
                 bearer token\n"
        }
        false => "send the token as a bearer token, or as the password with any user name\n",
    };
    (StatusCode::UNAUTHORIZED, challenge, text).into_response()
}
