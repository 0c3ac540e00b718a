//! The dashboard's files, which are embedded in the binary.

use axum::Router;
use axum::http::header;
use axum::routing::get;

const SCRIPT: &str = "text/javascript";

/// Path, media type and content.
const FILES: [(&str, &str, &str); 11] = [
    ("/", "text/html; charset=utf-8", include_str!("ui/index.html")),
    ("/page.css", "text/css", include_str!("ui/page.css")),
    ("/page.js", SCRIPT, include_str!("ui/main.mjs")),
    ("/details.mjs", SCRIPT, include_str!("ui/details.mjs")),
    ("/dom.mjs", SCRIPT, include_str!("ui/dom.mjs")),
    ("/format.mjs", SCRIPT, include_str!("ui/format.mjs")),
    ("/health.mjs", SCRIPT, include_str!("ui/health.mjs")),
    ("/lists.mjs", SCRIPT, include_str!("ui/lists.mjs")),
    ("/overview.mjs", SCRIPT, include_str!("ui/overview.mjs")),
    ("/route.mjs", SCRIPT, include_str!("ui/route.mjs")),
    ("/table.mjs", SCRIPT, include_str!("ui/table.mjs")),
];

/// Makes the browser enforce that the page loads nothing from elsewhere and runs no inline script.
const POLICY: &str = "default-src 'self'; img-src data:; base-uri 'none'; form-action 'none'";

pub fn contains(path: &str) -> bool {
    FILES.iter().any(|(served, ..)| *served == path)
}

pub fn routes<S: Clone + Send + Sync + 'static>() -> Router<S> {
    FILES.into_iter().fold(Router::new(), |router, (path, kind, content)| {
        let headers = [
            (header::CONTENT_TYPE, kind),
            (header::CONTENT_SECURITY_POLICY, POLICY),
            // Modules of two versions must not mix after an upgrade.
            (header::CACHE_CONTROL, "no-cache"),
        ];
        router.route(path, get(move || async move { (headers, content) }))
    })
}
