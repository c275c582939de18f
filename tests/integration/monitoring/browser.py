"""Keeps the live page open in Chromium while a shell test does things to the cluster.

    browser.py PROFILE_DIR SCREENSHOT_DIR DEADLINE_SECONDS

Each line of input is a method of Page and its arguments, with tabs between them. Each is answered by one line: "ok",
or what is wrong.
"""
import base64
import json
import re
import signal
import sys
import time
import traceback
from pathlib import Path
from typing import Any, Callable

from selenium import webdriver
from selenium.webdriver import ActionChains, Keys
from selenium.webdriver.chrome.service import Service

# Texts whose contrast with their background is below WCAG's 4.5.
FAINT = """
const light = (color) => color.match(/[\\d.]+/g).slice(0, 3).map((c) => c / 255)
  .map((c) => (c <= 0.04045 ? c / 12.92 : ((c + 0.055) / 1.055) ** 2.4))
  .reduce((sum, c, i) => sum + c * [0.2126, 0.7152, 0.0722][i], 0.05);
const back = (e) => {
  const color = getComputedStyle(e).backgroundColor;
  return color === 'rgba(0, 0, 0, 0)' ? back(e.parentElement) : color;
};
return [...document.querySelectorAll('body *')].filter((e) => {
  const ratio = light(getComputedStyle(e).color) / light(back(e));
  return e.innerText && Math.max(ratio, 1 / ratio) < 4.5;
}).map((e) => e.innerText);
"""


class Page:
    def __init__(self, profile: str, shots: str, deadline: str) -> None:
        options = webdriver.ChromeOptions()
        # Root may not use the sandbox. No name resolves, so the page is offline but for the gateway.
        for option in ("headless", "no-sandbox", "disable-gpu", "disable-dev-shm-usage", "hide-scrollbars",
                       "no-proxy-server", f"user-data-dir={profile}",
                       "host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"):
            options.add_argument(f"--{option}")
        options.set_capability("goog:loggingPrefs", {"browser": "ALL"})
        options.ignore_local_proxy_environment_variables()
        self.driver = webdriver.Chrome(service=Service("/usr/bin/chromedriver"), options=options)
        self.js = self.driver.execute_script
        self.cdp = self.driver.execute_cdp_cmd
        self.shots = Path(shots)
        self.deadline = float(deadline)
        self.driver.set_script_timeout(self.deadline)
        self.driver.get("about:blank")  # ends the start page, whose own fetches fail
        self.driver.get_log("browser")

    def until(self, get: Callable[[], Any], holds: Callable[[Any], Any]) -> None:
        end = time.monotonic() + self.deadline
        while not holds(got := get()):
            assert time.monotonic() < end, got
            time.sleep(0.1)

    def text(self, selector: str) -> str:
        """What is visible there, on one line."""
        return " ".join(self.js("const e = document.querySelector(arguments[0]);"
                                "return e?.checkVisibility() ? e.innerText : ''", selector).split())

    def press(self, *keys: str) -> None:
        ActionChains(self.driver).send_keys(*keys).perform()

    def focused(self) -> str:
        return self.driver.switch_to.active_element.accessible_name.strip()

    def resize(self, width: int, scheme: str = "light") -> None:
        self.cdp("Emulation.setDeviceMetricsOverride",
                 {"width": width, "height": 800, "deviceScaleFactor": 1, "mobile": width < 500})
        self.cdp("Emulation.setEmulatedMedia", {"features": [{"name": "prefers-color-scheme", "value": scheme}]})

    def updated(self) -> None:
        before = self.text("#updated")
        self.until(lambda: self.text("#updated"), lambda now: now != before)

    def open(self, url: str) -> None:
        self.resize(1280)
        self.driver.get(url)
        self.shows("#updated", "As of")

    def leave(self) -> None:
        self.driver.get("about:blank")

    def shows(self, selector: str, *patterns: str) -> None:
        self.until(lambda: self.text(selector), lambda text: all(re.search(p, text) for p in patterns))

    def count(self, selector: str, wanted: str) -> None:
        self.until(lambda: self.js("return document.querySelectorAll(arguments[0]).length", selector),
                   lambda n: n == int(wanted))

    def alarm(self, title: str) -> None:
        """It is the first thing on the page, the tab's title, and read aloud."""
        self.until(lambda: [self.text("#alarms"), self.driver.title, self.text("[role=alert]")],
                   lambda texts: all(text.startswith(title) for text in texts))

    def console_is_empty(self) -> None:
        # Chromium starts with a tab of its own, which writes to the same log.
        lines = [line for line in self.driver.get_log("browser") if not line["message"].startswith("chrome://")]
        assert not lines, lines

    def looks(self, name: str) -> None:
        """Nothing sticks out or is faint, at a desk or on a small phone in the dark. Takes screenshots."""
        self.shots.mkdir(parents=True, exist_ok=True)
        for device, width, scheme in ("phone", 320, "dark"), ("desk", 1280, "light"):
            self.resize(width, scheme)
            self.until(lambda: self.js("return document.documentElement.scrollWidth"), lambda wide: wide == width)
            assert not (faint := self.js(FAINT)), faint
            height = self.js("return document.documentElement.scrollHeight")
            clip = {"x": 0, "y": 0, "width": width, "height": height, "scale": 1}
            shot = self.cdp("Page.captureScreenshot", {"captureBeyondViewport": True, "clip": clip})
            (self.shots / f"{name}-{device}.png").write_bytes(base64.b64decode(shot["data"]))

    def photograph(self, file: str, last: str) -> None:
        """Saves a picture of the page down to the end of the element `last`."""
        height = self.js("return document.querySelector(arguments[0]).getBoundingClientRect().bottom", last)
        clip = {"x": 0, "y": 0, "width": 1280, "height": height, "scale": 1}
        shot = self.cdp("Page.captureScreenshot", {"captureBeyondViewport": True, "clip": clip})
        Path(file).write_bytes(base64.b64decode(shot["data"]))

    def unnamed(self) -> list[str]:
        """Roles that are missing, or lack a name, in the tree that a screen reader gets."""
        names: dict[str, list[str]] = {}
        for node in self.cdp("Accessibility.getFullAXTree", {})["nodes"]:
            if not node["ignored"]:
                names.setdefault(node["role"]["value"], []).append(node.get("name", {}).get("value", ""))
        roles = "heading", "table", "columnheader", "rowheader", "image", "button", "searchbox", "checkbox"
        return [role for role in roles if not all(names.get(role, [""]))]

    def is_named(self) -> None:
        for width in 320, 1280:
            self.resize(width)
            self.until(self.unnamed, lambda roles: not roles)

    def outline(self) -> list[str]:
        """The tree that a screen reader gets, in reading order: "role: name"."""
        nodes = {node["nodeId"]: node for node in self.cdp("Accessibility.getFullAXTree", {})["nodes"]}
        lines, ahead = [], list(nodes)[:1]
        while ahead:
            node = nodes[ahead.pop()]
            ahead += [child for child in reversed(node.get("childIds", [])) if child in nodes]
            if not node["ignored"] and node["role"]["value"] not in ("generic", "InlineTextBox", "StaticText"):
                lines.append(f"{node['role']['value']}: {node.get('name', {}).get('value', '').strip()}")
        return lines

    def is_read_as(self, *patterns: str) -> None:
        """The outline has these in this order, with ";" between its lines. Leaves it beside the screenshots."""
        for width in 320, 1280:
            self.resize(width)
            (self.shots / f"outline-{width}.txt").write_text("\n".join(self.outline()))
            self.until(lambda: ";".join(self.outline()), re.compile(".*".join(patterns)).search)

    def tab(self) -> str:
        self.press(Keys.TAB)
        return self.focused()

    def by_keyboard(self) -> None:
        self.press(Keys.TAB, Keys.ENTER)
        paused = self.text("body")
        time.sleep(2)
        assert "Paused at" in paused and self.text("body") == paused
        self.press(Keys.SPACE)
        for name in "Datacenters", "Filter nodes and replicas":
            self.until(self.tab, name.__eq__)
        self.press("DC2-C")
        self.shows("[role=status]", "^Nodes: 1, prefixes: 0$")
        self.count("#nodes tbody tr", "1")
        self.press(Keys.BACKSPACE * 5, Keys.TAB, Keys.TAB)
        self.js("getSelection().selectAllChildren(document.querySelector('#nodes th'))")
        self.updated()
        assert self.focused() == "Nodes" and self.js("return String(getSelection())") == "Node"
        self.js("getSelection().empty(); document.activeElement.blur()")

    def click(self, selector: str) -> None:
        self.js("document.querySelector(arguments[0]).click()", selector)

    def enter(self, selector: str, text: str) -> None:
        self.js("const e = document.querySelector(arguments[0]); e.value = ''; e.focus()", selector)
        self.press(text, Keys.ENTER)

    def explains(self, *patterns: str) -> None:
        """On a busy machine a node can answer too late, so this asks again."""
        def timeline() -> str:
            self.shows("#timeline", ".")
            self.click("#explain button")
            time.sleep(1)
            return self.text("#timeline")

        self.until(timeline, lambda text: all(re.search(p, text) for p in patterns))

    def all_rows(self) -> None:
        self.js("document.getElementById('all').focus()")
        self.press(Keys.SPACE)

    def times_updates(self, file: str) -> None:
        """Writes the processor time that the page's thread takes for one update, in milliseconds."""
        def used() -> float:
            return next(m["value"] for m in self.cdp("Performance.getMetrics", {})["metrics"] if m["name"] == "ThreadTime")

        self.cdp("Performance.enable", {})
        self.updated()
        before = used()
        for _ in range(5):
            self.updated()
        Path(file).write_text(f"{(used() - before) / 5 * 1000:.0f}")

    def is_given(self, file: str) -> None:
        """From now on the page gets the overviews of this file in turn, and then waits for ever."""
        self.js("const all = arguments[0];"
                "window.fetch = (url) => new Promise((give) =>"
                "  String(url).endsWith('overview.json') && all.length && give(Response.json(all.shift())))",
                json.loads(Path(file).read_text()))


def main() -> None:
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    page = Page(*sys.argv[1:])
    try:
        for line in sys.stdin:
            method, *arguments = line.rstrip("\n").split("\t")
            try:
                getattr(page, method)(*arguments)
                print("ok", flush=True)
            except Exception:
                print(" ".join(traceback.format_exc(-1).split()), flush=True)
    finally:
        page.driver.quit()


if __name__ == "__main__":
    main()
