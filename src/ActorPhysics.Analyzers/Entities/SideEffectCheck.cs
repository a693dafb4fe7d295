using ActorPhysics.Analyzers.Code;
using Microsoft.CodeAnalysis.Operations;

namespace ActorPhysics.Analyzers.Entities;

/// <summary>Reports the library calls that change something outside the entities, and the direct calls that the runtime refuses.</summary>
internal sealed class SideEffectCheck(SourceCode code, Findings findings)
{
    public void Run(RepeatedCode body)
    {
        foreach (IOperation operation in body.Operations)
        {
            if (operation is IInvocationOperation call && IsDirectCall(call))
            {
                string remedy = body.IsTransaction ? "Use the Get of the transaction" : "Use this.Get or Send";
                findings.Add(EntityRules.SideEffect, call.Syntax.GetLocation(), body.Name, "an EntityClient to call an entity", remedy);
            }
            else if (operation.Member() is IMethodSymbol { ContainingType: { } type } method && Writes(operation, method))
            {
                string what = operation is IObjectCreationOperation ? $"new {type.Name}" : $"{type.Name}.{method.Name}";
                string remedy = body.IsTransaction ? "Do it after the transaction, or by Call in a handler" : "Use Call, which acts after the commit";
                findings.Add(EntityRules.SideEffect, operation.Syntax.GetLocation(), body.Name, what, remedy);
            }
        }
    }

    private bool IsDirectCall(IInvocationOperation call) =>
        EntityApi.IsTransact(call) || EntityApi.GetBefore(call, code)?.Owner() == EntityApi.Client;

    private bool Writes(IOperation operation, IMethodSymbol method)
    {
        string name = method.NameWithoutAsync();
        return method.ContainingType.AndBases().Concat(method.ContainingType.AllInterfaces).Any(type => (type.FullName(), name) switch
        {
            ("System.Net.Http.HttpClient", "Post" or "Put" or "Patch" or "Delete") => true,
            ("System.Net.Http.Json.HttpClientJsonExtensions", "PostAsJson" or "PutAsJson" or "PatchAsJson" or "DeleteFromJson") => true,
            ("System.Net.Http.HttpMessageInvoker", "Send") => operation is IInvocationOperation send && IsWritingRequest(send.Argument("request")),
            ("System.Net.Mail.SmtpClient" or "MailKit.IMailTransport", "Send" or "SendMail") => true,

            ("System.IO.File", "WriteAllText" or "WriteAllLines" or "WriteAllBytes") => true,
            ("System.IO.File", "AppendAllText" or "AppendAllLines" or "AppendAllBytes") => true,
            ("System.IO.File" or "System.IO.FileInfo", "Create" or "CreateText" or "AppendText" or "OpenWrite" or "Replace") => true,
            ("System.IO.File" or "System.IO.Directory" or "System.IO.FileSystemInfo", "Delete" or "Move" or "MoveTo" or "Copy" or "CopyTo") => true,
            ("System.IO.StreamWriter", ".ctor") => method.Parameters.Any(parameter => parameter.Name == "path"),

            ("System.Data.IDbCommand" or "System.Data.Common.DbBatch", "ExecuteNonQuery") => true,
            ("Microsoft.EntityFrameworkCore.DbContext", "SaveChanges") => true,
            (_, "ExecuteUpdate" or "ExecuteDelete" or "ExecuteSql" or "ExecuteSqlRaw" or "ExecuteSqlInterpolated") =>
                type.IsIn("Microsoft.EntityFrameworkCore"),
            ("Dapper.SqlMapper", "Execute") => true,
            _ => false,
        });
    }

    private bool IsWritingRequest(IOperation? request) => request is not null
        && code.Origin(request) is IObjectCreationOperation creation
        && creation.Walk().OfType<IPropertyReferenceOperation>().Any(each =>
            each.Property is { Name: "Post" or "Put" or "Patch" or "Delete" } verb && verb.ContainingType.FullName() == "System.Net.Http.HttpMethod");
}
