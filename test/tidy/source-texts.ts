import { readFileSync } from 'node:fs';
import { parseAst } from 'vite';

/** Lists the texts of a source file. Parts that `+` joins are one text, and `VALUE` stands for what is computed. */
export function sourceTexts(path: string): string[] {
  const texts = [];
  const textOf = (node): string => {
    if (node.type === 'Literal' && typeof node.value === 'string') return node.value;
    if (node.type === 'BinaryExpression' && node.operator === '+')
      return textOf(node.left) + textOf(node.right);
    for (const child of Object.values(node).flat())
      if (child?.type !== undefined) texts.push(textOf(child));
    return node.type === 'TemplateLiteral'
      ? node.quasis.map((one) => one.value.cooked).join('VALUE')
      : 'VALUE';
  };
  textOf(parseAst(readFileSync(path, 'utf8'), { lang: 'ts' }));
  return texts.filter((one) => one !== 'VALUE');
}
