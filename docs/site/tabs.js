// Turns the panels of tools/docs/examples.py into tabs. The chosen language applies to all pages.
/* global document */
(() => {
  const STORAGE_KEY = "cluster-gossip-language";
  const panels = new Map(); // by tab

  function show(language) {
    for (const [tab, panel] of panels) {
      const isSelected = panel.dataset.language === language;
      tab.setAttribute("aria-selected", isSelected);
      tab.tabIndex = isSelected ? 0 : -1;
      panel.hidden = !isSelected;
    }
  }

  function choose(tab) {
    // Examples further up change their height, which would move the tab away from the pointer.
    const top = tab.getBoundingClientRect().top;
    show(tab.textContent);
    globalThis.scrollBy(0, tab.getBoundingClientRect().top - top);
    tab.focus();
    try {
      localStorage.setItem(STORAGE_KEY, tab.textContent);
    } catch {
      // Storage is disabled, so the choice applies only to this page.
    }
  }

  function savedLanguage() {
    try {
      return localStorage.getItem(STORAGE_KEY);
    } catch {
      return null;
    }
  }

  function onKey(event) {
    const step = { ArrowLeft: -1, ArrowRight: 1 }[event.key];
    if (!step || event.altKey || event.metaKey) return;
    event.stopPropagation(); // mdBook would open another page
    const tabs = [...event.currentTarget.children];
    choose(tabs.at((tabs.indexOf(event.target) + step) % tabs.length));
  }

  for (const group of document.querySelectorAll(".language-tabs")) {
    const list = document.createElement("div");
    list.setAttribute("role", "tablist");
    list.setAttribute("aria-label", "Language");
    list.addEventListener("keydown", onKey);
    for (const panel of group.children) {
      const tab = list.appendChild(document.createElement("button"));
      tab.textContent = panel.dataset.language;
      tab.setAttribute("role", "tab");
      tab.addEventListener("click", () => choose(tab));
      panel.setAttribute("role", "tabpanel");
      panel.setAttribute("aria-label", panel.dataset.language);
      panels.set(tab, panel);
    }
    group.prepend(list);
  }

  const languages = [...panels.keys()].map((tab) => tab.textContent);
  const saved = savedLanguage();
  show(languages.includes(saved) ? saved : languages[0]);
})();
