using System.Data.Common;
using Microsoft.Data.Sqlite;

namespace ActorPhysics.Samples.Fulfilment;

/// <summary>A SQL table of what each customer has bought. It adds up, so it is right only because each event counts exactly once.</summary>
internal sealed class SalesReport(string connectionString)
{
    private readonly DbDataSource _database = SqliteFactory.Instance.CreateDataSource(connectionString);

    public SqlProjection<Shipped> Projection => new()
    {
        Database = _database,
        Reset = """
            drop table if exists sales;
            create table sales (tenant text, customer text, orders integer, cents integer, primary key (tenant, customer))
            """,

        // Orders are never erased, so each event has a value.
        Apply = (shipped, sql) => sql.ExecuteAsync($"""
            insert into sales values ({Tenant.OwnerOf(shipped.Id)}, {shipped.Value!.Customer}, 1, {shipped.Value.Cents})
            on conflict do update set orders = orders + 1, cents = cents + excluded.cents
            """),
    };

    /// <summary>The tenant's customers, with the best one first.</summary>
    public async Task<List<CustomerSales>> ReadAsync(string tenant, CancellationToken cancellation)
    {
        await using DbConnection connection = await _database.OpenConnectionAsync(cancellation);
        await using DbCommand query = connection.CreateCommand();
        query.CommandText = "select customer, orders, cents from sales where tenant = $tenant order by cents desc";
        query.Parameters.Add(new SqliteParameter("$tenant", tenant));
        await using DbDataReader rows = await query.ExecuteReaderAsync(cancellation);
        List<CustomerSales> sales = [];
        while (await rows.ReadAsync(cancellation))
        {
            sales.Add(new CustomerSales(rows.GetString(0), rows.GetInt32(1), rows.GetInt64(2)));
        }

        return sales;
    }
}
