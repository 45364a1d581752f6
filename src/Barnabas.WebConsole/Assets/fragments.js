// The only module that turns text into elements. The page's Content Security Policy allows no other Trusted Types policy.

/** @typedef {{ createPolicy(name: string, rules: { createHTML(html: string): string }): { createHTML(html: string): string } }} Policies */

const policies = /** @type {{ trustedTypes?: Policies }} */ (window).trustedTypes;
const policy = policies?.createPolicy('fragments', { createHTML: (html) => html });

/**
 * Parses HTML that the console's server has rendered. No other text may be passed.
 * @param {string} html
 * @returns {DocumentFragment}
 */
export function parse(html) {
  const template = document.createElement('template');
  template.innerHTML = policy ? policy.createHTML(html) : html;
  return template.content;
}

/**
 * Makes an element equal to another by changing only what differs, which keeps focus, selections and scroll positions.
 * @param {Element} current
 * @param {Element} next
 */
export function update(current, next) {
  // A form may hold what the visitor has typed.
  if (current instanceof HTMLFormElement && current.contains(document.activeElement)) return;
  for (const { name } of [...current.attributes]) if (!next.hasAttribute(name)) current.removeAttribute(name);
  for (const { name, value } of next.attributes) if (current.getAttribute(name) !== value) current.setAttribute(name, value);

  const keys = new Set([...next.children].map(getKey));
  for (const child of [...current.children]) if (getKey(child) !== null && !keys.has(getKey(child))) child.remove();
  let position = current.firstChild;
  for (const child of [...next.childNodes]) {
    if (position instanceof Element && child instanceof Element && position.tagName === child.tagName && getKey(position) === getKey(child)) {
      if (!position.isEqualNode(child) && !position.matches('.crosshair')) update(position, child);
      position = position.nextSibling;
    } else if (position instanceof Text && child instanceof Text) {
      if (position.data !== child.data) position.data = child.data;
      position = position.nextSibling;
    } else {
      while (position instanceof Text && child instanceof Element) position = removeNode(position);
      if (position instanceof Element && child instanceof Element && getKey(position) !== null && getKey(position) === getKey(child)) {
        update(position, child);
        position = position.nextSibling;
      } else {
        current.insertBefore(child, position);
      }
    }
  }
  while (position) position = removeNode(position);
}

/**
 * @param {Element} element
 * @returns {string | null}
 */
function getKey(element) {
  return element.getAttribute('data-key');
}

/**
 * Removes a node, and returns the node after it.
 * @param {ChildNode} node
 * @returns {ChildNode | null}
 */
function removeNode(node) {
  const next = node.nextSibling;
  node.remove();
  return next;
}
