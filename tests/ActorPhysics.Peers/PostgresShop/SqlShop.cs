using System.Text.Json;
using ActorPhysics.Peers.Shop;
using Microsoft.AspNetCore.Http;
using Npgsql;

namespace ActorPhysics.Peers.PostgresShop;

/// <summary>
/// One statement for each round trip, at read committed. Rows are locked in one order: warehouse, district, stock by
/// key, customer.
/// </summary>
internal sealed class SqlShop(NpgsqlDataSource database) : IShop
{
    private const string OrderColumns = """
        o.*, (select json_agg(l order by line) from order_line l where (l.w, l.d, l.number) = (o.w, o.d, o.number))
        as lines
        """;

    private static readonly JsonSerializerOptions Columns =
        new() { PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower };

    public Task<Placed> NewOrderAsync(NewOrder order, HttpContext http) => OnceAsync(http, async db =>
    {
        var (w, d, c, wanted) = order;
        int[] items = [.. wanted.Select(line => line.Item)];
        var prices = (await QueryAsync(db, "select item, price from item where item = any($1)", items))
            .ToDictionary(row => (int)row[0], row => (long)row[1]);
        object[] head = (await QueryAsync(db, """
            update district set next_order = next_order + 1 from warehouse, customer
            where (district.w, district.d, warehouse.w, customer.w, customer.d, c) = ($1, $2, $1, $1, $2, $3)
            returning next_order - 1, district.tax + warehouse.tax, discount
            """, w, d, c))[0];
        var lines = new OrderLine[wanted.Count];
        foreach (var (i, line) in wanted.Index().OrderBy(each => (each.Item.SupplyW, each.Item.Item)))
        {
            long amount = line.Quantity * prices[line.Item];
            object[] stock = (await QueryAsync(db, """
                update stock set quantity = quantity - $3 + case when quantity >= $3 + 10 then 0 else 91 end,
                  ytd = ytd + $3, orders = orders + 1, remote_orders = remote_orders + $4
                where w = $1 and item = $2 returning district_info[$5]
                """, line.SupplyW, line.Item, line.Quantity, line.SupplyW == w ? 0 : 1, d))[0];
            lines[i] = new OrderLine(line.Item, line.SupplyW, line.Quantity, amount, (string)stock[0]);
        }

        await QueryAsync(db, """
            with o as (insert into orders values ($1, $2, $3, $4, now(), null, cardinality($5))),
              n as (insert into new_order values ($1, $2, $3))
            insert into order_line select $1, $2, $3, line, i, s, q, a, t
            from unnest($5, $6, $7, $8, $9) with ordinality as l (i, s, q, a, t, line)
            """, w, d, head[0], c, items, Of(line => line.SupplyW), Of(line => line.Quantity), Of(line => line.Amount),
            Of(line => line.DistrictInfo));
        return Placed.Of((int)head[0], lines, (int)head[2], (int)head[1]);

        T[] Of<T>(Func<OrderLine, T> column) => [.. lines.Select(column)];
    });

    public Task<Paid> PayAsync(Payment payment, HttpContext http) => OnceAsync(http, async db =>
    {
        var (w, d, who, cents) = payment;
        int c = await FindAsync(db, who);
        object warehouse = (await QueryAsync(
            db, "update warehouse set ytd = ytd + $2 where w = $1 returning name", w, cents))[0][0];
        object district = (await QueryAsync(
            db, "update district set ytd = ytd + $3 where w = $1 and d = $2 returning name", w, d, cents))[0][0];
        object balance = (await QueryAsync(db, """
            update customer set balance = balance - $4, ytd_payment = ytd_payment + $4, payments = payments + 1,
              data = case when bad_credit then left($5 || data, 500) else data end
            where w = $1 and d = $2 and c = $3 returning balance
            """, who.W, who.D, c, cents, $"{c} {who.D} {who.W} {d} {w} {cents} "))[0][0];
        await QueryAsync(db, "insert into history values ($1, $2, $3, $4, $5, $6, $7)",
            w, d, who.W, who.D, c, cents, $"{warehouse}    {district}");
        return new Paid(c, (long)balance);
    });

    public Task<Delivered> DeliverAsync(Delivery delivery, HttpContext http) => OnceAsync(http, async db =>
    {
        int delivered = 0;
        for (int d = 1; d <= 10; d++)
        {
            delivered += (await QueryAsync(db, """
                with n as (delete from new_order where w = $1 and d = $2 and number = (
                  select number from new_order where w = $1 and d = $2 order by number limit 1 for update)
                  returning number),
                o as (update orders set carrier = $3
                  where w = $1 and d = $2 and number = (select number from n) returning c),
                l as (update order_line set delivered = now()
                  where w = $1 and d = $2 and number = (select number from n) returning amount)
                update customer set balance = balance + (select sum(amount) from l), deliveries = deliveries + 1
                where w = $1 and d = $2 and c = (select c from o) returning c
                """, delivery.W, d, delivery.Carrier)).Count;
        }

        return new Delivered(delivered);
    });

    public async Task<Status> StatusAsync(Who who)
    {
        await using NpgsqlConnection db = await database.OpenConnectionAsync();
        int c = await FindAsync(db, who);
        object[] row = (await QueryAsync(db, $"""
            select balance, (select to_json(x)::text from (
              select {OrderColumns} from orders o where w = $1 and d = $2 and c = $3 order by number desc limit 1) x)
            from customer where w = $1 and d = $2 and c = $3
            """, who.W, who.D, c))[0];
        return new(c, (long)row[0], row[1] is string json ? JsonSerializer.Deserialize<OrderRow>(json, Columns) : null);
    }

    public async Task<int> CountLowStockAsync(StockLevel level)
    {
        await using NpgsqlConnection db = await database.OpenConnectionAsync();
        return (int)(await QueryAsync(db, """
            select count(*)::int from stock where w = $1 and quantity < $3 and item = any(array(
              select item from order_line where w = $1 and d = $2
              and number >= (select next_order - 20 from district where w = $1 and d = $2)))
            """, level.W, level.D, level.Threshold))[0][0];
    }

    public async Task LoadAsync(Tables rows)
    {
        await using NpgsqlConnection db = await database.OpenConnectionAsync();
        await InsertAsync("warehouse", rows.Warehouses);
        await InsertAsync("district", rows.Districts);
        await InsertAsync("customer", rows.Customers);
        await InsertAsync("history", rows.History);
        await InsertAsync("item", rows.Items);
        await InsertAsync("stock", rows.Stocks);
        await InsertAsync("orders", rows.Orders);
        await InsertAsync(
            "new_order", rows.Orders.Where(o => o.Carrier is null).Select(o => new { o.W, o.D, o.Number }));
        await InsertAsync("order_line", rows.Orders.SelectMany(o => o.Lines.Select((l, i) => new
        {
            o.W,
            o.D,
            o.Number,
            Line = i + 1,
            l.Item,
            l.SupplyW,
            l.Quantity,
            l.Amount,
            l.DistrictInfo,
            l.Delivered,
        })));

        Task InsertAsync<T>(string table, IEnumerable<T> some) => JsonSerializer.Serialize(some, Columns) switch
        {
            "[]" => Task.CompletedTask,
            var json => QueryAsync(
                db, $"insert into {table} select * from json_populate_recordset(null::{table}, $1::json)", json),
        };
    }

    public async Task FinishLoadingAsync()
    {
        await using NpgsqlConnection db = await database.OpenConnectionAsync();
        await QueryAsync(db, "vacuum analyze");
    }

    public async Task<Tables> DumpAsync()
    {
        await using NpgsqlConnection db = await database.OpenConnectionAsync();
        return new Tables
        {
            Warehouses = await AllAsync<WarehouseRow>("table warehouse"),
            Districts = await AllAsync<DistrictRow>("""
                select *, coalesce((select min(number) from new_order n where (n.w, n.d) = (t.w, t.d)), next_order)
                as next_delivery from district t
                """),
            Customers = await AllAsync<CustomerRow>("table customer"),
            Stocks = await AllAsync<StockRow>("table stock"),
            Orders = await AllAsync<OrderRow>($"select {OrderColumns} from orders o"),
            History = await AllAsync<HistoryRow>("table history"),
        };

        async Task<List<T>> AllAsync<T>(string query) =>
            (await QueryAsync(db, $"select to_json(x)::text from ({query}) x"))
            .ConvertAll(row => JsonSerializer.Deserialize<T>((string)row[0], Columns)!);
    }

    private static async Task<int> FindAsync(NpgsqlConnection db, Who who)
    {
        if (who.C is { } c)
        {
            return c;
        }

        List<object[]> named = await QueryAsync(db, """
            select c from customer where w = $1 and d = $2 and last = $3 order by first collate "C"
            """, who.W, who.D, who.Last!);
        return named is [] ? throw new KeyNotFoundException() : (int)named[(named.Count - 1) / 2][0];
    }

    private static async Task<List<object[]>> QueryAsync(NpgsqlConnection db, string sql, params object[] values)
    {
        await using var command = new NpgsqlCommand(sql, db);
        command.Parameters.AddRange(Array.ConvertAll(values, value => new NpgsqlParameter { Value = value }));
        await using NpgsqlDataReader reader = await command.ExecuteReaderAsync();
        List<object[]> rows = [];
        while (await reader.ReadAsync())
        {
            rows.Add(new object[reader.FieldCount]);
            reader.GetValues(rows[^1]);
        }

        return rows;
    }

    // Stores the reply under the request's key, in the same transaction. A repeat runs into that row, and rolls back.
    private async Task<T> OnceAsync<T>(HttpContext http, Func<NpgsqlConnection, Task<T>> body)
    {
        string key = http.Request.Headers["Idempotency-Key"].ToString();
        await using NpgsqlConnection db = await database.OpenConnectionAsync(CancellationToken.None);
        await using NpgsqlTransaction transaction = await db.BeginTransactionAsync(CancellationToken.None);
        T reply = await body(db);
        const string Insert = "insert into receipt values ($1, $2) on conflict do nothing returning 1";
        if (await QueryAsync(db, Insert, key, JsonSerializer.Serialize(reply)) is [])
        {
            object stored = (await QueryAsync(db, "select reply from receipt where key = $1", key))[0][0];
            return JsonSerializer.Deserialize<T>((string)stored)!;
        }

        await transaction.CommitAsync(CancellationToken.None);
        return reply;
    }
}
