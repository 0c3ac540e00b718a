// Prints what programs may rely on in the npm package's declarations: node.mjs ROOT
//
// Types are expanded structurally, so a new option, optional parameter or union member only adds
// lines, and internal names do not appear.
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";

const require = createRequire(import.meta.url);
const ts = require("typescript");
const root = process.argv[2];
const manifest = JSON.parse(readFileSync(join(root, "package.json")));
const modules = Object.entries(manifest.exports)
  .filter(([, file]) => file.endsWith(".js"))
  .map(([name, file]) => [name, join(root, file.replace(/js$/, "d.ts"))]);
const typeRoots = [join(require.resolve("@types/node/package.json"), "../..")];
const options = { strict: true, lib: ["lib.es2022.d.ts"], typeRoots };
const program = ts.createProgram(
  modules.map(([, file]) => file),
  options,
);
const checker = program.getTypeChecker();

const isOwn = (symbol) =>
  symbol?.declarations?.[0].getSourceFile().fileName.includes("bindings/node/lib");
const isPrivate = ({ valueDeclaration: it }) =>
  it && ts.getCombinedModifierFlags(it) & ts.ModifierFlags.Private;
const exported = new Map();
for (const [module, file] of modules) {
  for (const each of checker.getExportsOfModule(
    checker.getSymbolAtLocation(program.getSourceFile(file)),
  )) {
    console.log(`${join(manifest.name, module)} exports ${each.name}`);
    exported.set(
      each.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(each) : each,
      each.name,
    );
  }
}

function describe(path, type, isRoot = false) {
  const isNamed = !isRoot && exported.has(type.aliasSymbol ?? type.symbol);
  if (!isNamed && type.isUnion()) return type.types.forEach((each) => describe(path, each));
  const item = !isNamed && checker.isArrayType(type) && type.getNumberIndexType();
  if (item && item.isUnion()) return describe(`${path}[]`, item);
  const isStructure =
    type.isIntersection() || type.objectFlags & ts.ObjectFlags.Mapped || isOwn(type.symbol);
  if (isNamed || !isStructure || type.isTypeParameter()) {
    return console.log(`${path}: ${checker.typeToString(type)}`);
  }
  for (const signature of [...type.getCallSignatures(), ...type.getConstructSignatures()]) {
    for (let n = signature.minArgumentCount; n <= signature.parameters.length; n++) {
      console.log(`${path} takes ${n} arguments`);
    }
    signature.parameters.forEach((it, n) => describe(`${path}(${n})`, checker.getTypeOfSymbol(it)));
    describe(`${path}()`, signature.getReturnType());
  }
  if (type.getStringIndexType()) describe(`${path}[]`, type.getStringIndexType());
  for (const property of type.getProperties()) {
    if (
      property.name === "prototype" ||
      isPrivate(property) ||
      (property.declarations && !isOwn(property))
    )
      continue;
    describe(`${path}.${checker.symbolToString(property)}`, checker.getTypeOfSymbol(property));
  }
}

for (const [symbol, name] of exported) {
  if (symbol.flags & ts.SymbolFlags.Type)
    describe(name, checker.getDeclaredTypeOfSymbol(symbol), true);
  if (
    symbol.flags & (ts.SymbolFlags.Class | ts.SymbolFlags.Function) ||
    !(symbol.flags & ts.SymbolFlags.Type)
  ) {
    describe(`typeof ${name}`, checker.getTypeOfSymbol(symbol), true);
  }
}
