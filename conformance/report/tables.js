// Gives each cell the head of its column. On a narrow screen, blocks.css shows a row as a list of labelled values.
for (const table of document.querySelectorAll(".table table")) {
  const heads = [...table.querySelectorAll("th")].map((head) => head.textContent);
  for (const cell of table.querySelectorAll("td:not(:first-child)")) cell.dataset.head = heads[cell.cellIndex] ?? "";
}
