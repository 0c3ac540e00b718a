// Prints facts about the public names of the C# packages: ListNames SOURCES REFERENCES
//
// Reads sources and builds nothing, so that it needs no package of NuGet. Types of such packages
// appear as the sources spell them.
using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;

internal static class ListNames
{
    // One fact has all parameters, because a built program fails if an optional one is added.
    private static readonly SymbolDisplayFormat Format = new SymbolDisplayFormat(
        typeQualificationStyle: SymbolDisplayTypeQualificationStyle.NameAndContainingTypes,
        genericsOptions: SymbolDisplayGenericsOptions.IncludeTypeParameters
            | SymbolDisplayGenericsOptions.IncludeTypeConstraints
            | SymbolDisplayGenericsOptions.IncludeVariance,
        memberOptions: SymbolDisplayMemberOptions.IncludeParameters
            | SymbolDisplayMemberOptions.IncludeType
            | SymbolDisplayMemberOptions.IncludeRef
            | SymbolDisplayMemberOptions.IncludeModifiers
            | SymbolDisplayMemberOptions.IncludeConstantValue
            | SymbolDisplayMemberOptions.IncludeContainingType,
        parameterOptions: SymbolDisplayParameterOptions.IncludeType
            | SymbolDisplayParameterOptions.IncludeName
            | SymbolDisplayParameterOptions.IncludeExtensionThis
            | SymbolDisplayParameterOptions.IncludeParamsRefOut,
        extensionMethodStyle: SymbolDisplayExtensionMethodStyle.StaticMethod,
        miscellaneousOptions: SymbolDisplayMiscellaneousOptions.UseSpecialTypes);

    private static void Main(string[] arguments)
    {
        string core = Path.Combine(arguments[0], "ClusterGossip");
        MetadataReference[] framework = Directory.GetFiles(arguments[1], "*.dll")
            .Select(path => MetadataReference.CreateFromFile(path)).ToArray();
        string[] net = { "NET", "NETCOREAPP", "NET8_0_OR_GREATER" };
        CSharpCompilation library = Read(core, framework, net);
        Print("ClusterGossip", library);
        Print("netstandard2.0", Read(core, framework, "NETSTANDARD", "NETSTANDARD2_0"));
        foreach (string folder in Directory.GetDirectories(arguments[0], "ClusterGossip.*"))
        {
            Print(
                Path.GetFileName(folder),
                Read(folder, framework.Append(library.ToMetadataReference()), net));
        }
    }

    private static CSharpCompilation Read(
        string folder, IEnumerable<MetadataReference> references, params string[] symbols)
    {
        var options = new CSharpParseOptions(preprocessorSymbols: symbols);
        IEnumerable<SyntaxTree> trees = Directory
            .GetFiles(folder, "*.cs", SearchOption.AllDirectories)
            .Where(path => Path.GetRelativePath(folder, path).Split('/')[0]
                is not ("obj" or "bin" or "buildTransitive"))
            .Order(StringComparer.Ordinal)
            .Select(path => CSharpSyntaxTree.ParseText(File.ReadAllText(path), options));
        return CSharpCompilation.Create(Path.GetFileName(folder), trees, references);
    }

    private static void Print(string package, CSharpCompilation compilation)
    {
        foreach (string fact in Facts(compilation.Assembly.GlobalNamespace))
        {
            Console.WriteLine($"{package}: {fact}");
        }
    }

    private static IEnumerable<string> Facts(ISymbol symbol) => symbol switch
    {
        INamespaceSymbol space => space.GetMembers().SelectMany(Facts),
        _ when symbol.DeclaredAccessibility is not (Accessibility.Public
            or Accessibility.Protected or Accessibility.ProtectedOrInternal) => [],
        INamedTypeSymbol type => OfType(type).Concat(type.GetMembers().SelectMany(Facts)),
        // Its accessors are methods, each with its own fact.
        IPropertySymbol => [],
        IMethodSymbol method => method.Parameters
            .Where(each => each.HasExplicitDefaultValue)
            .Select(it => $"{Show(method)}: {it.Name} = {it.ExplicitDefaultValue ?? "default"}")
            .Append(Declared(method)),
        _ => [Declared(symbol)],
    };

    private static IEnumerable<string> OfType(INamedTypeSymbol type)
    {
        string name = Show(type);
        yield return $"{name} is a {type.TypeKind} in {type.ContainingNamespace}";
        if (type.EnumUnderlyingType != null)
        {
            yield return $"{name} is stored as {Show(type.EnumUnderlyingType)}";
            yield break;
        }

        if (!type.IsSealed && !type.IsStatic)
        {
            // A program's own class fails to load if it lacks one of them.
            IEnumerable<string> needed = type.AllInterfaces
                .Where(each => type.TypeKind == TypeKind.Interface)
                .Select(Show)
                .Concat(type.GetMembers().OfType<IMethodSymbol>()
                    .Where(each => each.IsAbstract).Select(each => each.Name))
                .Order(StringComparer.Ordinal);
            string abstractly = type.IsAbstract ? "abstract, and " : "";
            yield return $"{name} is {abstractly}derived with [{string.Join(", ", needed)}]";
        }

        // Not those of the framework's classes, because they differ between its versions.
        for (var it = type; it?.Locations.Any(at => at.IsInSource) == true; it = it.BaseType)
        {
            foreach (INamedTypeSymbol parent in it.Interfaces.Append(it.BaseType))
            {
                if (parent != null && parent.SpecialType != SpecialType.System_Object)
                {
                    yield return $"{name} : {Show(parent)}";
                }
            }
        }
    }

    private static string Declared(ISymbol member) =>
        (member.DeclaredAccessibility == Accessibility.Public ? "" : "protected ") + Show(member);

    private static string Show(ISymbol symbol) => symbol.ToDisplayString(Format);
}
