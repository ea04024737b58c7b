// Long names in tables may wrap after their punctuation. Otherwise they would push the other columns out of the window.
for (const code of document.querySelectorAll("td code")) {
  if (code.textContent.length <= 24) continue;
  const parts = code.textContent.split(/(?<=[._/,=])/);
  code.replaceChildren(...parts.flatMap((part) => [part, document.createElement("wbr")]));
}
