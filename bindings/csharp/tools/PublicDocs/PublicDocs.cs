// Removes internal and private items from XML documentation: PublicDocs FILE.xml...
//
// The compiler has no option for this. The assembly must lie beside each file.

using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Xml.Linq;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;

internal static class PublicDocs
{
    private static void Main(string[] files)
    {
        foreach (string file in files)
        {
            var assembly = MetadataReference.CreateFromFile(Path.ChangeExtension(file, "dll"));
            var symbol = (IAssemblySymbol)CSharpCompilation.Create(null).AddReferences(assembly)
                .GetAssemblyOrModuleSymbol(assembly)!;
            HashSet<string?> visible = Visible(symbol.GlobalNamespace)
                .Select(each => each.GetDocumentationCommentId()).ToHashSet();
            XDocument document = XDocument.Load(file, LoadOptions.PreserveWhitespace);
            foreach (XElement hidden in document.Descendants("member")
                .Where(member => !visible.Contains(member.Attribute("name")?.Value)).ToList())
            {
                (hidden.PreviousNode as XText)?.Remove();
                hidden.Remove();
            }
            document.Save(file);
        }
    }

    private static IEnumerable<ISymbol> Visible(ISymbol symbol) =>
        symbol is INamespaceOrTypeSymbol parent
            ? parent.GetMembers().Where(IsVisible).SelectMany(Visible).Append(symbol)
            : new[] { symbol };

    private static bool IsVisible(ISymbol symbol) =>
        symbol.DeclaredAccessibility == Accessibility.Public
            || symbol.DeclaredAccessibility == Accessibility.Protected
            || symbol.DeclaredAccessibility == Accessibility.ProtectedOrInternal;
}
